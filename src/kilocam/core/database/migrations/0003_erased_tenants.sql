-- The keys that encrypt footage, each encrypted with the key file. The app login has no grant.
create table footage_key (
  tenant text not null,
  id bigint not null check (id > 0),
  wrapped text not null,
  created timestamptz not null default now(),
  primary key (tenant, id)
);
select secure('footage_key');

-- All that stays of an erased tenant. Machines that were away learn of the erasure here, and
-- delete its keys and the footage of these cameras. `deleted`: its other rows are gone, too.
create table erased_tenant (
  tenant text primary key,
  cameras text[] not null,
  erased timestamptz not null default now(),
  deleted boolean not null default false
);
select secure('erased_tenant');
grant select (tenant) on erased_tenant to kilocam_app;

-- An erased tenant gets no place again: a new tenant of its name would lose its keys and footage.
create function refuse_erased_tenant() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  if exists (select from kilocam.erased_tenant where tenant = new.tenant) then
    return null;
  end if;
  return new;
end $$;
create trigger not_erased before insert on directory
  for each row execute function refuse_erased_tenant();
