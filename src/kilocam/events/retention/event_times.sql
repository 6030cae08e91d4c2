-- name: events
-- The events of some cameras within a range, from the windows in which they were seen. Parked
-- things are no events, but a person who stands still is one. Of a fault, only the first 20 s count.
-- An unknown thing counts once it has a class.
select each.tenant, each.camera, seen.start_us, seen.end_us
from unnest($1::text[], $2::text[]) each (tenant, camera), lateral (
  select min(first) as start_us,
    max(case sense when 'health' then least(last, first + interval '20 s') else last end) as end_us
  from contribution
  where tenant = each.tenant and camera = each.camera and start >= $3 and start < $4
    and (not still or label = 'person' or sense = 'health')
  group by event having bool_or(label <> 'unknown' or sense = 'external')
) seen;

-- name: analysed
-- The times within a range that analysis has dealt with. A window is followed by the next one
-- within $5 microseconds. Events in windows with the outcomes $6 would not be known.
select each.tenant, each.camera, lower(span) as start_us, upper(span) as end_us
from unnest($1::text[], $2::text[]) each (tenant, camera), lateral (
  select unnest(range_agg(tstzrange(start, start + $5::bigint * interval '1 microsecond'))) as span
  from camera_windows(each.tenant, each.camera, $3, $4)
  where outcome <> all($6::text[])
) spans;

-- name: cameras_past
-- Those of some cameras that have a window from $3 on, or whose imported footage ends shortly before.
select tenant, camera from unnest($1::text[], $2::text[]) each (tenant, camera)
where exists (
  select from window_state where tenant = each.tenant and camera = each.camera and start >= $3
) or exists (
  select from window_state_folded
  where tenant = each.tenant and camera = each.camera and last >= $3
    and hour >= date_trunc('hour', $3::timestamptz, 'UTC')
) or exists (
  select from imported_range where tenant = each.tenant and camera = each.camera and start < $3
    and ends > $3 - interval '1 hour' and imported < now() - interval '1 hour'
);

-- name: any_camera_past
-- Whether any camera has a window in an hour that begins at $1 or later.
select exists (select from window_count where hour >= $1);
