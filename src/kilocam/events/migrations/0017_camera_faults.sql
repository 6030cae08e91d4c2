-- The faults of cameras that last. Each is an event, too, but events are partitioned by their
-- start, so those that last could only be found by reading all days.
create table camera_fault (
  tenant text not null,
  camera text not null,
  label text not null,
  -- A site reports it, and will end it.
  of_site boolean not null,
  event uuid not null,
  start timestamptz not null,
  ends timestamptz not null,
  text text not null,
  primary key (tenant, camera, label, of_site)
);
select kilocam.secure('camera_fault');
grant select, insert, update, delete on camera_fault to kilocam_app;

-- What the checks of a camera's health need from other processes, or after a restart.
create table camera_health (
  tenant text not null,
  camera text not null,
  -- When Kilocam last turned or zoomed it.
  turned timestamptz,
  -- Its clock minus ours by ONVIF, and when that was measured.
  clock_offset_us bigint,
  clock_measured timestamptz,
  -- Its usual frame rate and bit rate.
  rates jsonb not null default '{}',
  primary key (tenant, camera)
);
select kilocam.secure('camera_health');
grant select, insert, update, delete on camera_health to kilocam_app;
