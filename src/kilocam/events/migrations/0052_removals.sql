-- Two further lists that only grow. Machines keep them with the erasures, so that no restore undoes
-- them (docs/design/erasure.md).

-- Users, tokens, known people and photos that are gone.
create table removal (
  tenant text not null,
  id text not null default gen_random_uuid(),
  kind text not null,
  subject text not null,
  created timestamptz not null default clock_timestamp(),
  primary key (tenant, id)
);
select kilocam.secure('removal');
grant select, insert on removal to kilocam_app;
create trigger wake after insert or update or delete on removal
  for each statement execute function wake_outbox();

create function note_removal() returns trigger
language plpgsql set search_path = pg_catalog, pg_temp
as $$
begin
  insert into kilocam.removal (tenant, kind, subject) values (old.tenant, tg_argv[0], old.id);
  return null;
end $$;
-- Moves and erasures of tenants use the login of control. A person without a name belongs to the
-- central server.
create trigger note_user after delete on document for each row
  when (old.kind = 'user' and current_user <> 'kilocam_migrate')
  execute function note_removal('user');
create trigger note_person after delete on document for each row
  when (old.kind = 'known person' and old.data->>'name' <> '' and current_user <> 'kilocam_migrate')
  execute function note_removal('person');
create trigger note_photo after delete on document for each row
  when (old.kind = 'face photo' and current_user <> 'kilocam_migrate')
  execute function note_removal('photo');
create trigger note_token after update of revoked on token for each row
  when (old.revoked is null and new.revoked is not null and current_user <> 'kilocam_migrate')
  execute function note_removal('token');

-- Imported footage that was copied to another time. Its originals go; the time itself stays free.
create table moved_footage (
  tenant text not null,
  id text not null,
  camera text not null,
  start timestamptz not null,
  ends timestamptz not null check (ends > start),
  -- `FootageMove`.
  move jsonb not null,
  created timestamptz not null default clock_timestamp(),
  primary key (tenant, id)
);
select kilocam.secure('moved_footage');
grant select, insert on moved_footage to kilocam_app;
create trigger wake after insert or update or delete on moved_footage
  for each statement execute function wake_outbox();

-- Its windows move with it.
grant delete on window_state, window_count to kilocam_app;
