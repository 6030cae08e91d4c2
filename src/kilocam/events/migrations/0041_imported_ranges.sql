-- The times of footage from files. The ranges of a camera do not overlap, and each lies in one UTC day.
create table imported_range (
  tenant text not null,
  camera text not null,
  start timestamptz not null,
  ends timestamptz not null check (ends > start),
  imported timestamptz not null,
  primary key (tenant, camera, start)
);
select kilocam.secure('imported_range');
grant select, insert, update, delete on imported_range to kilocam_app;

-- When a camera's footage of a moment was imported; null if it was not.
create function imported_at(text, text, timestamptz) returns timestamptz
language sql stable parallel safe
as $$
  select imported from (
    select ends, imported from imported_range where tenant = $1 and camera = $2 and start <= $3
    order by start desc limit 1
  ) last where ends > $3
$$;
grant execute on function imported_at to kilocam_app;
