-- A user has given an event another class, or has dismissed it. With a pattern, the row outlasts
-- its event, because analysis goes on following it.
create table correction (
  tenant text not null,
  event uuid not null,
  camera text not null,
  -- The class that analysis gave.
  detected text not null,
  -- The right class; null: dismissed.
  label text,
  start timestamptz not null,
  ends timestamptz not null,
  best timestamptz not null,
  box jsonb not null,
  -- Of an object that stayed at its place: the brightness of the cells under `box`, the numbers of
  -- `PatternGrid`, and a JPEG for the list.
  pattern bytea,
  grid int[],
  picture bytea,
  actor text not null,
  at timestamptz not null default clock_timestamp(),
  primary key (tenant, event)
);
create index on correction (tenant, camera, at desc, event);
select kilocam.secure('correction');
grant select, insert, update, delete on correction to kilocam_app;

-- The contributions of dismissed events, out of the sight of all readers, until an undo.
create table dismissed_contribution (
  tenant text not null,
  event uuid not null,
  start timestamptz not null,
  -- The row of `contribution`.
  content jsonb not null,
  primary key (tenant, event, start)
) partition by range (start);
select kilocam.secure('dismissed_contribution');
grant select, insert, update, delete on dismissed_contribution to kilocam_app;
grant update (label) on contribution to kilocam_app;

-- Days that have events already.
select kilocam.make_partition('dismissed_contribution'::regclass,
  to_date(right(c.relname, 8), 'YYYYMMDD'))
from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = 'event'::regclass and c.relname ~ '_[0-9]{8}$';
