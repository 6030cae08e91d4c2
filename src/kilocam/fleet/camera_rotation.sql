-- name: rotations
-- The rotation in each version of a camera, also of a removed one, where it has changed.
select rotation, at as at_us from (
  select version, at, rotation, lag(rotation) over (order by version) as before
  from fleet_event,
    lateral (select coalesce((data->'options'->>'rotation')::int, 0) as rotation) option
  where tenant = $1 and aggregate = 'camera/' || $2 and kind <> 'camera_removed'
) versions
where rotation is distinct from before order by version;

-- name: rotated_cameras
-- The cameras that have a rotation, or had one when they were removed.
select split_part(aggregate, '/', 2) as id, rotation from (
  select distinct on (aggregate) aggregate, (data->'options'->>'rotation')::int as rotation
  from fleet_event where tenant = $1 and kind in ('camera_added', 'camera_changed')
  order by aggregate, version desc
) newest
where rotation <> 0;
