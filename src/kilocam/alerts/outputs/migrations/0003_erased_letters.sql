-- A receiver may refuse an event that has been erased meanwhile. Only its withdrawal is kept.
create function skip_erased_letter() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], '-infinity', 'infinity');
  if found then
    perform from kilocam.erased_event where tenant = new.tenant and event = new.event::uuid;
  end if;
  return case when not found then new end;
end $$;
create trigger not_erased before insert on stream_letter for each row
  when (current_user <> 'kilocam_migrate' and new.body->'withdrawn' = 'false')
  execute function skip_erased_letter();
