-- Times of cameras of which nothing may be stored, now or later (docs/design/erasure.md).
create table erasure (
  tenant text not null,
  id text not null,
  camera text not null,
  start timestamptz not null,
  ends timestamptz not null check (ends > start),
  created timestamptz not null default now(),
  -- By the name of a machine: how far it is with its disks and with the object store.
  reports jsonb not null default '{}',
  primary key (tenant, id)
);
create index on erasure (tenant, camera, ends);
select kilocam.secure('erasure');
grant select, insert, update (reports) on erasure to kilocam_app;
