-- The keys of rows that changed while their tenant is copied to another shard. No grant.
create table row_log (
  tenant text not null,
  id bigint generated always as identity,
  -- The table or partition.
  name text not null,
  key jsonb not null,
  primary key (tenant, id)
);

-- For triggers that exist only during a move. Arguments: the tenant, and the columns to leave out.
create function log_row() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$
begin
  if coalesce(new.tenant, old.tenant) = tg_argv[0] then
    insert into kilocam.row_log (tenant, name, key)
    select distinct tg_argv[0], tg_table_name, version - tg_argv[1]::text[]
    from (values (to_jsonb(old)), (to_jsonb(new))) versions (version) where version is not null;
  end if;
  return null;
end $$;
revoke execute on function log_row from public;
