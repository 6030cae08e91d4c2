-- name: lasting
-- The faults that last, of some cameras or (null) of all.
select camera, label, of_site, event::text as event, start as start_us, ends as end_us, text
from camera_fault where tenant = $1 and ($2::text[] is null or camera = any($2))
order by camera, start, label;

-- name: put
-- Saves faults that last.
insert into camera_fault (tenant, of_site, camera, label, event, start, ends, text)
select $1, $2, each.* from unnest($3::text[], $4::text[], $5::text[]::uuid[], $6::timestamptz[],
  $7::timestamptz[], $8::text[]) each
on conflict (tenant, camera, label, of_site) do update set event = excluded.event,
  start = excluded.start, ends = excluded.ends, text = excluded.text;

-- name: drop
-- Deletes faults that have ended.
delete from camera_fault where tenant = $1 and event = any($2::text[]::uuid[]);

-- name: note_turn
-- Saves that a camera is being turned.
insert into camera_health (tenant, camera, turned) values ($1, $2, $3)
on conflict (tenant, camera) do update set turned = excluded.turned;

-- name: put_clock_offset
-- Saves a measurement of a camera's clock.
insert into camera_health (tenant, camera, clock_offset_us, clock_measured) values ($1, $2, $3, $4)
on conflict (tenant, camera) do update set clock_offset_us = excluded.clock_offset_us,
  clock_measured = excluded.clock_measured;

-- name: turns
-- When some cameras were last turned, by their motor or by their option `rotation`.
select camera, max(turned) as turned_us from (
  select camera, turned from camera_health where tenant = $1 and camera = any($2::text[])
  union all
  select camera, at from unnest($2::text[]) camera, lateral (
    select at, data->'options'->'rotation' as rotation,
      lag(data->'options'->'rotation', 1, data->'options'->'rotation') over (order by version) as before
    from fleet_event where tenant = $1 and aggregate = 'camera/' || camera
  ) versions
  where rotation is distinct from before
) turns
where turned is not null group by camera;

-- name: clock_offsets
-- The offsets of clocks that were measured since a time.
select camera, clock_offset_us from camera_health where tenant = $1 and clock_measured >= $2;

-- name: rates
-- The usual rates of all cameras.
select camera, rates from camera_health where tenant = $1;

-- name: put_rates
-- Saves the usual rates of some cameras.
insert into camera_health (tenant, camera, rates)
select $1, key, value from jsonb_each($2::jsonb) order by key
on conflict (tenant, camera) do update set rates = excluded.rates;

-- name: views
-- The usual views of some cameras, and when they were saved.
select camera, usual_view, view_saved as saved_us from camera_health
where tenant = $1 and camera = any($2::text[]) and usual_view is not null;

-- name: put_views
-- Saves the usual views of some cameras.
insert into camera_health (tenant, camera, usual_view, view_saved)
select $1, camera, usual_view, $4 from unnest($2::text[], $3::bytea[]) each (camera, usual_view)
order by camera
on conflict (tenant, camera) do update set usual_view = excluded.usual_view,
  view_saved = excluded.view_saved;

-- name: forget_others
-- Deletes what is known of all cameras but some.
delete from camera_health where tenant = $1 and camera <> all($2::text[]);
