-- name: timeline_marks
-- Events of cameras $2 and classes $3 that last into the range from $4 to $5, grouped by the step
-- of $7 seconds in which they begin. Those that began before $6 have an index of their own. Texts
-- of cameras $8 are left out.
select camera, class as label, min(start) as start_us, max(ends) as end_us, count(*) as event_count
from (
  select camera, class, start, {{activity_end}} as ends from event
  where tenant = $1 and camera = any($2) and start >= $6 and start < $5 and {{activity_end}} >= $4
    and {{is_activity}}
  union all
  select camera, class, start, ends from event
  where tenant = $1 and camera = any($2) and start < $6 and ends >= $4
    and ends - start > interval '24 hours' and state_box = ''
) each
where ($3::text[] is null or class = any($3)) and not (class = 'text' and camera = any($8))
group by camera, class, floor(date_part('epoch', greatest(start, $4)) / $7::float8)
order by 3, 1, 2;

-- name: next_event
-- The first event of cameras $2 and classes $3 that begins at $4 or later, without texts of $5.
select {{event_columns}} from unnest($2::text[]) wanted (name), lateral (
  select * from event
  where tenant = $1 and camera = wanted.name and start >= $4 and {{is_activity}}
    and ($3::text[] is null or class = any($3)) and not (class = 'text' and camera = any($5))
  order by start, id limit 1
) each
order by start limit 1;

-- name: previous_event
-- The same for the last event that begins before $4.
select {{event_columns}} from unnest($2::text[]) wanted (name), lateral (
  select * from event
  where tenant = $1 and camera = wanted.name and start < $4 and {{is_activity}}
    and ($3::text[] is null or class = any($3)) and not (class = 'text' and camera = any($5))
  order by start desc, id desc limit 1
) each
order by start desc limit 1;

-- name: earliest_searched
-- Where the newest $5 contributions of camera $2 from $3 to $4 end; no row if there are no more.
select start from contribution where tenant = $1 and camera = $2 and start >= $3 and start < $4
order by start desc offset $5 limit 1;

-- name: area_passages
-- Events of camera $2 whose box touched an area (left $5, top $6, right $7, bottom $8) from $3 to
-- $4, the newest $10, without classes $9. An object moves straight between two sights. Its box
-- touches the area if its corner is in the area enlarged by the box's size. A camera's own
-- detections have the whole picture as their box. `offset 0` has each number parsed once.
with sight as (
  select event, (each->0)::bigint as at_us, point((each->2->0)::float8, (each->2->1)::float8) as corner,
    (each->2->2)::float8 as width, (each->2->3)::float8 as height
  from contribution, jsonb_array_elements(sights) each
  where tenant = $1 and camera = $2 and start >= $3::timestamptz - interval '1 minute'
    and start < $4 and last >= $3 and label <> all($9) and state_box = ''
  offset 0
), step as (
  select event, at_us, corner, lag(corner) over (partition by event order by at_us) as earlier,
    box(point($5::float8 - width, $6::float8 - height), point($7::float8, $8::float8)) as area
  from sight where width < 1 or height < 1
), passage as (
  select event, min(at_us) as at_us from step
  where corner <@ area or lseg(earlier, corner) ?# area
  group by event order by 2 desc limit $10
)
select {{event_columns}}, at_us from passage, lateral (
  select * from event where tenant = $1 and id = passage.event order by start desc limit 1
) each
order by at_us desc;

-- name: tracks
-- The positions of camera $2 in the windows from $3 to $4, without classes $5; at most $6 rows. The
-- class is that of the event as it is now.
with near as (
  select event, start, sights from contribution
  where tenant = $1 and camera = $2 and start >= $3 and start < $4 and label <> all($5)
    and state_box = ''
  order by start limit $6
), track as (
  select event, jsonb_agg(sights order by start) as windows from near group by event
)
select track.event::text as id, class as label, windows from track, lateral (
  select class from event where tenant = $1 and id = track.event order by start desc limit 1
) each
order by 1;

-- name: existing_events
-- Those of the events $2 that exist; they began since a time, or at any time.
select id::text from event
where tenant = $1 and id = any($2::text[]::uuid[]) and start >= coalesce($3, '-infinity'::timestamptz);
