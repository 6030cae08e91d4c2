-- In all queries, $1 to $4 are the tenant, the camera, the camera that gets the rows, and the
-- microseconds by which they move. `with_move` has them as `move`. Each `order by` before an insert
-- lets all rows be deleted first, because a new row may have the key of an old one.

-- name: has_rows
-- Whether the time from $5 to $6 has windows or events.
{{with_move}}
select exists (select from camera_windows($1, $2, $5, $6))
  or exists (select from event where tenant = $1 and camera = $2 and start >= $5 and start < $6);

-- name: events
-- The events that begin from $5 to $6, also dismissed ones.
{{with_move}}
select id::text from event where tenant = $1 and camera = $2 and start >= $5 and start < $6
union
select event::text from correction
where tenant = $1 and camera = $2 and start >= $5 and start < $6;

-- name: named_events
-- The events to which the contributions of some events ($5) refer; no row is before $6.
{{with_move}}
select distinct person_event as id from contribution
where tenant = $1 and event = any($5::text[]::uuid[]) and person_event <> ''
  and start >= coalesce($6, '-infinity'::timestamptz);

-- name: contribution
-- Like the next queries: of the events $5, of which no row is before $6. $7 has their new ids.
{{with_move}}, gone as (delete from contribution was where {{of_events}} and start >= {{since}} returning was)
insert into contribution
select moved.* from gone, move, jsonb_populate_record(was, {{moved_contribution}}) moved
order by moved.start on conflict do nothing;

-- name: dismissed_contribution
-- Its content is a contribution, and has further keys.
{{with_move}}, gone as (
  delete from dismissed_contribution where {{of_events}} and start >= {{since}}
  returning event, start, content, jsonb_populate_record(null::contribution, content) as was)
insert into dismissed_contribution (tenant, event, start, content)
select $1, ($7::jsonb ->> event::text)::uuid, start + by, content || {{moved_contribution}}
from gone, move order by start on conflict do nothing;

-- name: correction
-- Analysts read the corrections again when `at` has changed.
{{with_move}}
update correction set event = ($7::jsonb ->> event::text)::uuid, camera = $3, start = start + by,
  ends = ends + by, best = best + by, at = clock_timestamp()
from move where {{of_events}} and start >= {{since}};

-- name: rule_hit
-- All hits of the events.
{{with_move}}, gone as (delete from rule_hit was where {{of_events}} and at >= {{since}} returning was)
insert into rule_hit
select moved.* from gone, move,
  jsonb_populate_record(was, jsonb_build_object({{new_event}}, 'at', (was).at + by)) moved
order by moved.at on conflict do nothing;

-- name: likeness
-- Their embeddings.
{{with_move}}, gone as (delete from likeness was where {{of_events}} and start >= {{since}} returning was)
insert into likeness
select moved.* from gone, move, jsonb_populate_record(was, jsonb_build_object({{new_event}},
  'start', (was).start + by, 'at', (was).at + by, 'stored', now())) moved
order by moved.start on conflict do nothing;

-- name: picture_check
-- The answers of a vision model about them.
{{with_move}}, gone as (delete from picture_check was where {{of_events}} and at >= {{since}} returning was)
insert into picture_check
select moved.* from gone, move,
  jsonb_populate_record(was, jsonb_build_object({{new_event}}, 'at', (was).at + by)) moved
order by moved.at on conflict do nothing;

-- name: event_marks
-- The marks for single events, and the notes that an event gets no enrichments.
{{with_move}}, gone as (
  delete from seen_mark was where {{of_events}} and camera = $2 and ends >= {{since}} returning was
), marks as (
  insert into seen_mark
  select moved.* from gone, move, jsonb_populate_record(was, jsonb_build_object({{new_event}},
    'start', (was).start + by, 'ends', (was).ends + by)) moved
)
insert into erased_event (tenant, event)
select tenant, ($7::jsonb ->> event::text)::uuid from erased_event where {{of_events}}
on conflict do nothing;

-- name: windows
-- Moves those that begin from $5 to $6. A trigger counts the stages of the new rows.
{{with_move}}, plain as (
  delete from window_state where {{in_time}}
  returning start, version, ends, outcome, looked, changed, stages
), folded as (
  select start, version, ends, outcome, null::timestamptz as looked,
    case when has_change then '[0, 0, 1, 1]'::jsonb end as changed, stages
  from folded_windows($1, $2, $5, $6)
), marked as (
  update window_state_folded fold set unfolded = unfolded || taken.starts
  from (select date_trunc('hour', start, 'UTC') as hour, array_agg(start) as starts
    from folded group by 1) taken
  where tenant = $1 and camera = $2 and fold.hour = taken.hour
), gone as (
  select * from plain union all select * from folded
), uncounted as (
  update stage_count sums set seen = sums.seen - taken.seen, passed = sums.passed - taken.passed,
    cost_us = sums.cost_us - taken.cost_us
  from (
    select date_trunc('hour', start, 'UTC') as hour, version, key, sum((value->>0)::bigint) as seen,
      sum((value->>1)::bigint) as passed, sum((value->>2)::bigint) as cost_us
    from gone, jsonb_each(stages) group by 1, 2, 3) taken
  where tenant = $1 and camera = $2 and sums.hour = taken.hour and sums.version = taken.version
    and stage = key
)
insert into window_state (tenant, camera, start, version, ends, outcome, partition, queue_epoch,
  queue_sequence, looked, changed, stages)
select $1, $3, start + by, version, ends + by, outcome, $7, 0, 0, looked + by, changed, stages
from gone, move order by start on conflict do nothing;

-- name: count_windows
-- Counts the windows of the camera $2 again, in the hours that touch the time from $5 to $6.
{{with_move}}, counted as (
  select date_trunc('hour', start, 'UTC') as hour, version, outcome, min(partition) as partition,
    count(*) as windows, max(start) as last
  from camera_windows($1, $2, date_trunc('hour', $5::timestamptz, 'UTC'),
    date_trunc('hour', $6::timestamptz, 'UTC') + interval '1 hour')
  group by 1, 2, 3
), emptied as (
  delete from window_count
  where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $5, 'UTC') and hour <= $6
    and (hour, version, outcome) not in (select hour, version, outcome from counted)
)
insert into window_count (tenant, camera, hour, version, outcome, partition, windows, last)
select $1, $2, * from counted
on conflict (tenant, camera, hour, version, outcome) do update set windows = excluded.windows,
  last = excluded.last;

-- name: take_window_pictures
-- Deletes the pictures of the windows that begin from $5 to $6.
{{with_move}}
delete from window_pictures where {{in_time}} returning start as start_us, pictures;

-- name: put_window_pictures
-- Stores the pictures $6 of the windows that began at $5.
{{with_move}}
insert into window_pictures (tenant, camera, start, pictures)
select $1, $3, start + by, pictures
from unnest($5::timestamptz[], $6::bytea[]) each (start, pictures), move on conflict do nothing;

-- name: states
-- The examples and doubts of taught boxes, from $5 to $6. Boxes stay with their camera.
{{with_move}}, boxes as (
  update state_box set changed = clock_timestamp() where tenant = $1 and camera = $2 and $2 = $3
  returning id
), examples as (
  delete from state_example was
  where tenant = $1 and box in (select id from boxes) and at >= $5 and at < $6 returning was
), doubts as (
  delete from state_doubt was
  where tenant = $1 and box in (select id from boxes) and at >= $5 and at < $6 returning was
), put as (
  insert into state_example
  select moved.* from examples, move,
    jsonb_populate_record(was, jsonb_build_object('at', (was).at + by)) moved
  order by moved.at on conflict do nothing
)
insert into state_doubt
select moved.* from doubts, move, jsonb_populate_record(was, jsonb_build_object('at', (was).at + by)) moved
order by moved.at on conflict do nothing;

-- name: range_marks
-- Marks for a time leave the old times ($5 to $6, arrays) for the new ones, where no others stay.
{{with_move}}, times as (
  select range_agg(tstzrange(first, last)) as old_times,
    range_agg(tstzrange(first + by, last + by)) as new_times
  from unnest($5::timestamptz[], $6::timestamptz[]) each (first, last), move
), gone as (
  delete from seen_mark was using times
  where tenant = $1 and event is null and start < ends
    and (camera = $2 and tstzrange(start, ends) && old_times
      or camera = $3 and tstzrange(start, ends) && new_times)
  returning was, tstzmultirange(tstzrange(start, ends)) as whole,
    case when camera = $2 then old_times else '{}' end as leaving,
    case when camera = $3 then new_times else '{}' end as arriving
), parts as (
  select was, (was).camera, lower(part) as start, upper(part) as ends
  from gone, unnest(gone.whole - leaving - arriving) part
  union all
  select was, $3, lower(part) + by, upper(part) + by from gone, move, unnest(gone.whole * leaving) part
)
insert into seen_mark
select moved.* from parts, jsonb_populate_record(was,
  jsonb_build_object('camera', camera, 'start', start, 'ends', ends)) moved;

-- name: unsought
-- The classes that were not looked for in the same times. $7 is the partition, and $8 a row's time.
{{with_move}}
insert into unsought (tenant, camera, start, partition, classes)
select $1, $3, slot, $7, array_agg(distinct class)
from unnest($5::timestamptz[], $6::timestamptz[]) each (first, last), move,
  make_interval(secs => $8) length
  cross join lateral (
    select greatest(start, first) + by as low, least(start + length, last) + by as high, classes
    from unsought where tenant = $1 and camera = $2 and start > first - length and start < last) was
  cross join generate_series(date_bin(length, low, 'epoch'), high - interval '1 microsecond', length) slot
  cross join unnest(classes) class
group by slot
on conflict (tenant, camera, start) do update set
  classes = array(select unnest(unsought.classes) union select unnest(excluded.classes) order by 1);

-- name: sounds
-- A camera's first range tells since when its sounds are recognised. The moved time is $5 to $6.
{{with_move}}
insert into sound_progress (tenant, camera, start, until, ends)
select $1, $3, at, at, at from move, lateral (
  select greatest(min(start), $5) + by as at from sound_progress
  where tenant = $1 and camera = $2 and start < $6 having count(*) > 0) first
where not exists (select from sound_progress where tenant = $1 and camera = $3 and start <= at)
on conflict do nothing;

-- name: photo_origins
-- The photos of known people that were taken from events of the times ($5 to $6, arrays).
{{with_move}}
update document set data = jsonb_set(data, '{origin}', jsonb_build_object('camera', $3::text,
  'start_us', (data->'origin'->'start_us')::bigint + $4, 'end_us', (data->'origin'->'end_us')::bigint + $4))
where tenant = $1 and kind = $7 and data->'origin'->>'camera' = $2 and exists (
  select from unnest($5::bigint[], $6::bigint[]) each (first, last)
  where (data->'origin'->'start_us')::bigint >= first and (data->'origin'->'start_us')::bigint < last);

-- name: cases
-- The cases with clips or events of the camera.
{{with_move}}
select id, data from document where tenant = $1 and kind = 'case' and (
  data->'clips' @> jsonb_build_array(jsonb_build_object('camera', $2::text))
  or data->'events' @> jsonb_build_array(jsonb_build_object('camera', $2::text)))
order by id for update;

-- name: put_case
-- Replaces the case $5.
{{with_move}}
update document set data = $6 where tenant = $1 and kind = 'case' and id = $5;
