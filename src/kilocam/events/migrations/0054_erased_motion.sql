-- A window whose analysis ends after its erasure is counted, but loses the place of its motion.
create function clear_erased_motion() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.start,
    new.ends - interval '1 microsecond');
  if found then
    new.changed := '[0, 0, 1, 1]';
  end if;
  return new;
end $$;

-- As for `window_pictures`, windows after the tenant's last erased time need no check.
create trigger note_erased_end before insert on window_state for each statement
  when (current_user <> 'kilocam_migrate') execute function note_erased_end();
create trigger not_erased before insert on window_state for each row
  when (current_user <> 'kilocam_migrate' and new.changed is not null and (extract(epoch from new.start)
    >= nullif(current_setting('kilocam.erased_end', true), '')::numeric) is not true)
  execute function clear_erased_motion();
