-- How far the main schema is migrated, for processes that start before control has done that.
create function applied_migrations() returns table (room text, number int)
language sql stable security definer set search_path = pg_catalog, pg_temp
as $$
  select m.room, max(m.number) from kilocam.migration m where m.schema = 'kilocam' group by m.room
$$;
revoke execute on function applied_migrations from public;
grant execute on function applied_migrations to kilocam_app;
