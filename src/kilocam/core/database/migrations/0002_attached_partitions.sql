-- A day's partition is made by itself and then attached. `create table … partition of` needs ACCESS
-- EXCLUSIVE on the parent, for which it waits behind a pg_dump, and all readers and writers behind
-- it. `attach partition` needs SHARE UPDATE EXCLUSIVE, which goes together with all of them.
create or replace function make_partition(parent regclass, day date) returns regclass
language plpgsql security definer set search_path = pg_catalog, pg_temp
as $$
declare
  parent_name name;
  parent_schema name;
  made text;
begin
  select c.relname, n.nspname into strict parent_name, parent_schema
    from pg_class c join pg_namespace n on n.oid = c.relnamespace where c.oid = parent;
  made := format('%I.%I', parent_schema, parent_name || to_char(day, '"_"YYYYMMDD'));
  if to_regclass(made) is null then
    execute format('create table %s (like %s including all)', made, parent);
    perform kilocam.secure(made::regclass);
    execute format('alter table %s attach partition %s for values from (%L) to (%L)', parent, made,
      to_char(day, 'YYYY-MM-DD"T00:00:00Z"'), to_char(day + 1, 'YYYY-MM-DD"T00:00:00Z"'));
  end if;
  return made::regclass;
end $$;
