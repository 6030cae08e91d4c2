-- name: newest_steps
-- The steps of $13 microseconds that hold the newest $12 events of some cameras before a position.
-- No event changed before it arrived, so the index of changes ($14) finds few late ones among many.
select camera, min(began) as first_us, max(began) as last_us, count(*) as events from (
  select * from (
    (select camera, began from {{plain_activity}} and {{before_position}}
      order by began desc, camera collate "C" desc limit $12)
    union all
    select camera, began from {{move_activity}} and {{before_position}}
  ) activities
  order by began desc, camera collate "C" desc limit $12
) newest
group by camera, date_bin($13::bigint * interval '1 microsecond', began, 'epoch');

-- name: minutes
-- Events that begin in one minute of the clock are always in one incident, so they come as one row.
select camera, seen_by is not null as is_seen, min(began) as start_us, max(began) as last_us,
  max(over) as end_us, array_agg(distinct class) as labels
from {{in_ranges}}
where not $13 or seen_by is null
group by camera, is_seen, date_bin('1 minute', began, 'epoch') order by camera, is_seen, start_us;

-- name: tallies
-- For each range and class of the seen or unseen ($13) events: their number, the most at one time,
-- and the best. A camera's own detections (see `core.ids`) may show the same objects again.
-- What passes is better than what rests, but of people the surest is the best, also at rest.
-- A described event stays the best. The columns `moved_*` leave out animals that rest.
-- Further rows without a rank have the last event of each sound, state and face, and the longest stay.
with found as materialized (
  select number, id, class, start, began, ended, is_again, zones, seen_by, clarity,
    substr(id::text, 15, 9) as source,
    class = 'person' or not still or moves is not null as has_moved, described_by <> '' as is_described,
    concat(sound, state_box, state, nullif(face, 'not_seen'), person_id) as recognised,
    case when (box->>2)::float8 >= 1 and (box->>3)::float8 >= 1 then 0
      else 4 * (over = ended)::int + 2 * (class = 'person')::int
        + (not still or moves is not null)::int + clarity end as rank
  from {{in_ranges}}, lateral (select power(score, 4) * sqrt(abs((box->>3)::float8)) as clarity) c
  where (seen_by is not null) = ($13::bool[])[number]
), peaks as (
  select number, class, max(present) as at_once, max(moving) as moved_at_once,
    count(*) filter (where has_moved) / 2 as moved_events,
    min(at) filter (where has_moved) as moved_from_us, max(at) filter (where has_moved) as moved_to_us
  from (
    select number, class, has_moved, at, sum(step) over so_far as present,
      sum(step * has_moved::int) over so_far as moving
    from found, lateral (values (began, 1), (greatest(ended, began + interval '1 microsecond'), -1)) edge (at, step)
    window so_far as (partition by number, class, source = '8b1c-a5e8' order by at, step)
  ) running group by number, class
), zoned as (
  select number, array_agg(distinct zone) as zones from found, unnest(zones) zone group by number
), best as (
  select distinct on (number, class) number, class, id, start, began, seen_by,
    max(rank) over of_class as rank, count(*) filter (where not is_again) over of_class as events
  from found window of_class as (partition by number, class)
  order by number, class, is_described desc,
    case when class = 'person' and found.rank > 0 then clarity else found.rank end desc, id
), chosen as (
  select * from best union all (
    select distinct on (number, class, recognised) number, class, id, start, began, seen_by,
      null::float8, 0
    from found where recognised <> '' order by number, class, recognised, start desc
  ) union all (
    select distinct on (number) number, class, id, start, began, seen_by, null::float8, 0
    from found where class = 'person' order by number, ended - began desc, id
  )
)
select number, rank, seen_by, events, at_once, moved_at_once, moved_events, moved_from_us, moved_to_us,
  began as began_us, coalesce(zoned.zones, '{}') as all_zones, shown.*
from chosen join peaks using (number, class) left join zoned using (number)
  cross join lateral (
    select {{event_columns}} from event
    where tenant = $1 and event.id = chosen.id and event.start = chosen.start
      and event.start >= $2 and event.start < $3
    union all
    select {{event_columns}} from event
    where chosen.start < $2 and tenant = $1 and event.id = chosen.id and event.start = chosen.start
      and event.start < $2
    limit 1
  ) shown;

-- name: events_of_ranges
-- A page of the seen or unseen ($13) events, in order of time.
select {{event_columns}}, began as began_us from {{in_ranges}}
where (seen_by is not null) = $13 and not is_again order by began, e.id offset $14 limit $15;

-- name: stored_classes
-- The classes of a time, with one step in the index for each.
with recursive found as (
  select '' as class
  union all
  select (select min(e.class) from event e
    where tenant = $1 and e.class > found.class and start >= $2 and start < $3)
  from found where class is not null
)
select class from found where class <> '';

-- name: whole_marks
-- The newest marks of whole lists that overlap a time and hold for all of some zones.
select start as start_us, ends as end_us, classes, as_of, array_agg(camera) as cameras from (
  select start, ends, classes, camera, max(as_of) as as_of from seen_mark
  where tenant = $1 and whole and ends > $2 and start < $3 and (zones is null or zones @> $4::text[])
  group by start, ends, classes, camera
) newest
group by start, ends, classes, as_of order by as_of desc;

-- name: unseen_marks
-- The ranges of some cameras that were marked as unseen.
select distinct camera, start as start_us, ends as end_us from seen_mark
where tenant = $1 and not seen and ends > $2 and start < $3 and camera = any($4);

-- name: put_marks
-- Adds one mark for each range.
insert into seen_mark (tenant, id, camera, start, ends, classes, zones, as_of, seen, whole, actor)
select $1, $2::text::uuid, camera, start, max(ends), $6::text[], $7::text[], $8::bigint, $9::bool,
  $10::bool, $11::text
from unnest($3::text[], $4::timestamptz[], $5::timestamptz[]) each (camera, start, ends)
group by camera, start;

-- name: put_event_marks
-- Adds one mark for each event.
insert into seen_mark (tenant, id, camera, start, ends, event, as_of, seen, whole, actor)
select tenant, $5::text::uuid, camera, start, began + interval '1 microsecond', id,
  pg_current_xact_id()::text::bigint + changes_ahead(), $6::bool, false, $7::text
from {{last_activity}} where {{named}};

-- name: seen_events
-- Who has seen each of some events.
select id::text as id, {{seen_by}} as seen_by from {{last_activity}} where {{named}};

-- name: starts
-- The camera and the start of the first activity of some events.
select id::text as id, camera,
  coalesce((moves->0->>0)::bigint, (extract(epoch from start) * 1000000)::bigint) as start_us
from event e where {{named}};

-- name: undescribed
-- One start for each camera and minute, among the last $4 changes since the transaction $2. They are of
-- moving objects ($3) that no model has described. People come first, and $5 at most.
select camera, min(start) as start_us from (
  select camera, began as start, class, still and moves is null as still, described_by
  from {{last_activity}}
  where tenant = $1 and changed >= $2 order by changed desc limit $4
) e
where described_by = '' and class = any($3::text[]) and class <> 'unknown' and (class = 'person' or not still)
group by camera, date_bin('1 minute', start, 'epoch')
order by bool_or(class = 'person') desc, 2 desc limit $5;

-- name: drop_marks
-- Takes back one request of an actor. It leaves a row without id and camera for `undone_marks`.
with dropped as (
  delete from seen_mark where tenant = $1 and id = $2::text::uuid and actor = $3 returning ends
)
insert into seen_mark (tenant, id, camera, start, ends, as_of, seen, whole, actor)
select $1, '00000000-0000-0000-0000-000000000000', '', max(ends), max(ends), 0, true, false, ''
from dropped having count(*) > 0;

-- name: undone_marks
-- A text that changes whenever a mark is taken back.
select concat(count(*), ' ', max(at)) from seen_mark
where tenant = $1 and id = '00000000-0000-0000-0000-000000000000';

-- name: short_hours
-- The $8 hours of some cameras ($4, added at $5) that lack most windows against the camera's best hour,
-- with the holes of over $7 between their windows, until $6. A window begins at least each 3 s. The best
-- hour may have holes too. Each is start, end and missing share. Of a site only counts are stored, so
-- its finished hours stand for their holes.
with counted as (
  select camera, since, least(hour + interval '1 hour', $3, $6) as until, sum(windows) as windows,
    date_part('epoch', least(hour + interval '1 hour', now()) - greatest(hour, added)) as seconds
  from window_count join unnest($4::text[], $5::timestamptz[]) each (camera, added) using (camera),
    greatest(hour, added, $2::timestamptz) since
  where tenant = $1 and hour >= date_trunc('hour', $2::timestamptz, 'UTC') and hour < $3 and windows > 0
  group by camera, hour, added, since
), rated as (
  select *, seconds - windows / greatest(max(windows / seconds) over of_camera, 1 / 3.0) as missing_s,
    rank() over (of_camera order by windows / seconds desc, since) as place
  from counted where until - since > $7::bigint * interval '1 microsecond' and seconds > 0
  window of_camera as (partition by camera)
)
select camera, (
  select coalesce(case when count(*) > 1
    then jsonb_agg(jsonb_build_array((extract(epoch from after) * 1e6)::bigint,
      (extract(epoch from start) * 1e6)::bigint, 1))
      filter (where start - after > $7 * interval '1 microsecond')
    when until < $6 then jsonb_build_array(jsonb_build_array((extract(epoch from since) * 1e6)::bigint,
      (extract(epoch from until) * 1e6)::bigint, least(missing_s / seconds, 0.99))) end, '[]')
  from (
    select start, coalesce(lag(ends) over (order by start), since) as after from (
      select start, ends from camera_windows($1, chosen.camera, since, until)
      union all select until, until) each
  ) steps
) as holes
from (
  select * from rated where missing_s * 2e6 > $7 or place = 1 order by missing_s desc limit $8
) chosen;

-- name: times_without_windows
-- What neither a digest nor `short_hours` reports, with the same parameters: a camera's first hour and
-- the present one, if they have no window, and imported footage of the cameras $8 that has none.
select camera, since as start_us, until as end_us
from (
  select distinct camera, greatest(hour, added, $2::timestamptz) as since,
    least(hour + interval '1 hour', $3::timestamptz, $6::timestamptz) as until
  from unnest($4::text[], $5::timestamptz[]) each (camera, added),
    unnest(array[date_trunc('hour', added, 'UTC'), date_trunc('hour', $6::timestamptz, 'UTC')]) hour
  union all
  select camera, greatest(hour, start, $2), least(hour + interval '1 hour', ends, $3)
  from imported_range, generate_series(date_trunc('hour', start, 'UTC'), ends, '1 hour') hour
  where tenant = $1 and camera = any($8::text[]) and start < $3 and ends > $2
) times
where until - since > case when camera = any($4) then $7::bigint else 3e6 end * interval '1 microsecond'
  and not exists (
    select from window_count c
    where c.tenant = $1 and c.camera = times.camera and windows > 0
      and hour >= date_trunc('hour', since, 'UTC') and hour < until
      and hour >= date_trunc('hour', $2::timestamptz, 'UTC') and hour < $3);

-- name: faults
-- The longest faults and erased times of some cameras within a time. Faults that still last end now.
select camera, class as label, greatest(start, $2) as start_us, until as end_us
from (
  select camera, class, start, ends, still from event where tenant = $1 and class = any($5::text[])
  union all select camera, 'erased', start, ends, false from erasure where tenant = $1
) blind, lateral (select least(case when still then now() else ends end, $3::timestamptz) as until) shown
where start < $3 and until > $2 and camera = any($4)
order by until - greatest(start, $2) desc, camera limit $6;
