-- The transaction that first stored an event. Unlike `changed`, it stays while the event goes on.
alter table event add column arrived bigint not null default 0;
alter table event alter column arrived
  set default pg_current_xact_id()::text::bigint + changes_ahead();

-- Somebody has marked the events of a camera that began in a time range, as seen or as unseen.
create table seen_mark (
  tenant text not null,
  -- The same for all rows of one request, so that it can be undone.
  id uuid not null,
  camera text not null,
  start timestamptz not null,
  -- Not included.
  ends timestamptz not null,
  -- Null: all.
  classes text[],
  zones text[],
  event uuid,
  -- Only events that arrived before this transaction.
  as_of bigint not null,
  seen boolean not null,
  -- It was made for a whole list, not for one incident.
  whole boolean not null,
  actor text not null,
  at timestamptz not null default now()
);
create index on seen_mark (tenant, id);
create index on seen_mark (tenant, camera, as_of, at, start, ends) where seen;
create index on seen_mark (tenant, camera, ends) where not seen;
create index on seen_mark (tenant, ends) where whole;
select kilocam.secure('seen_mark');
grant select, insert, delete on seen_mark to kilocam_app;
