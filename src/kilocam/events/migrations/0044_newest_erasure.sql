-- Looking for the erasures of a window costs several times as much as storing its pictures. So each
-- statement notes where the tenant's erased time ends, and later windows need no check.
create index on erasure (tenant, ends);

-- It takes the lock of `hold_erasures`, so the note stays right until the transaction ends.
create function note_erased_end() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
declare
  claimed constant text := current_setting('kilocam.tenant', true);
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('erasures of ' || claimed, 0));
  perform set_config('kilocam.erased_end',
    extract(epoch from coalesce(max(ends), '-infinity'))::text, true)
  from kilocam.erasure where tenant = claimed;
  return null;
end $$;
create trigger note_erased_end before insert on window_pictures for each statement
  when (current_user <> 'kilocam_migrate') execute function note_erased_end();

-- The 10 s are those of `skip_erased_window`. Without a note, each window is checked.
create or replace trigger not_erased before insert on window_pictures for each row
  when (current_user <> 'kilocam_migrate' and (extract(epoch from new.start) - 10
    >= nullif(current_setting('kilocam.erased_end', true), '')::numeric) is not true)
  execute function skip_erased_window();
