-- name: record_disabled_classes
-- Records that classes were not analysed in ranges of cameras.
insert into unsought (tenant, camera, start, partition, classes)
select $1, camera, start, partition, $5::text[]
from unnest($2::text[], $3::timestamptz[], $4::smallint[]) each (camera, start, partition)
order by camera, start
on conflict (tenant, camera, start) do update set
  classes = array(select unnest(unsought.classes) union select unnest(excluded.classes) order by 1)
where not unsought.classes @> excluded.classes;

-- name: disabled_class_spans
-- Classes that were not analysed on some cameras, with adjacent ranges merged.
select camera, class as label, min(start) as start_us,
  max(start) + $5 * interval '1 microsecond' as end_us
from (
  select camera, class, start, start - $5 * interval '1 microsecond'
    * row_number() over (partition by camera, class order by start) as run
  from unsought, unnest(classes) class
  where tenant = $1 and camera = any($2::text[]) and start > $3 and start < $4
) each
group by camera, class, run order by camera, start_us, class;

-- name: times_without_windows
-- Times since $3 in which two or more windows of a camera in a row have no row. Cameras with few
-- pictures have windows further apart than 2 s, so the camera's own usual distance counts. With an
-- end in $4, the time after the last window counts too.
select asked.camera, missing.start_us, missing.end_us
from unnest($2::text[]) asked (camera), lateral (
  with steps as materialized (
    select start, lag(start, 1, $3::timestamptz) over (order by start) as before
    from (
      select start from camera_windows($1, asked.camera, $3, coalesce($4::timestamptz, 'infinity'))
      union all select $4 where $4 is not null
    ) starts
  ), usual as materialized (
    select greatest(interval '2 s', case when count(*) >= 8
      then percentile_disc(0.25) within group (order by start - before) end) as distance
    from steps
  )
  select before + distance as start_us, start as end_us from steps, usual
  where start - before > 2.5 * distance
) missing
order by 1, 2;

-- name: hours_without_windows
-- The same between $3 and $4, from the last window of an hour to the next hour that has one, or
-- with $5 to the end.
select camera, before as start_us, least(hour, $4) as end_us from (
  select camera, hour, lag(max(last), 1, $3::timestamptz) over (partition by camera order by hour) as before
  from (
    select camera, hour, last from window_count
    where tenant = $1 and camera = any($2::text[]) and hour >= date_trunc('hour', $3::timestamptz, 'UTC')
    union all select unnest($2), $4::timestamptz, null where $5::boolean
  ) counts
  group by camera, hour
) hours
where least(hour, $4::timestamptz) - before > interval '5 minutes'
order by 1, 2;

-- name: sparse_hours
-- Of the hours from $3 to $4 that have windows, the $5 that lack most. A full hour has 1800 or more.
select hour as start_us from (
  select hour, sum(windows) as windows, greatest(1800, max(sum(windows)) over ()) as most
  from window_count
  where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $3::timestamptz, 'UTC') and hour < $4
  group by hour
) hours
where windows > 0 and windows < 0.99 * most order by windows, hour desc limit $5;

-- name: skipped_times
-- The windows of a camera from $3 to $4 that were skipped although something may have moved, joined
-- where less than $5 microseconds lie between them. Only the $6 hours with most of them are read. Each
-- further hour is one time, up to its last such window.
with hours as materialized (
  select hour, sum(windows) as windows, max(last) as last, min(outcome) as outcome,
    row_number() over (order by sum(windows) desc, hour desc) <= $6 as is_read
  from window_count
  where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $3::timestamptz, 'UTC') and hour < $4
    and outcome not in ('looked', 'quiet', 'camera') and windows > 0
  group by hour
), skipped as (
  select each.* from hours, lateral (
    select start, max(ends) as ends, min(outcome) as outcome, max(ends) - start as length
    from camera_windows($1, $2, greatest(hour, $3), least(hour + interval '1 hour', $4))
    group by start having bool_and(outcome not in ('looked', 'quiet', 'camera'))
  ) each where is_read
  union all
  select hour, last + interval '2 s', outcome, windows * interval '2 s' from hours where not is_read
), steps as (
  select *, start - lag(ends) over (order by start) >= $5::bigint * interval '1 microsecond' as is_first
  from skipped
)
select min(start) as start_us, max(ends) as end_us, mode() within group (order by outcome) as cause,
  (date_part('epoch', sum(length)) * 1e6)::bigint as skipped_us
from (select *, count(*) filter (where is_first) over (order by start) as run from steps) runs
group by run order by 1;

-- name: count_ranges
-- Number of ranges in which some of these classes were not analysed.
select count(*) from unsought
where tenant = $1 and (cardinality($2::text[]) = 0 or camera = any($2))
  and start > $3 and start < $4 and classes && $5::text[];

-- name: sample_ranges
-- Results of live analysis in a sample of these ranges, chosen by hash: number of windows, windows
-- that the detector analysed, those with changes, and the CPU time with and without analysis beyond
-- the key frame.
select count(distinct (sample.camera, sample.start)) as stretches, count(w.start) as windows,
  count(*) filter (where stages ? 'detector') as looks,
  count(*) filter (where stages ? 'detector' and has_change) as changed,
  (avg(cost) filter (where stages ? 'detector' and not stages ? 'whole'))::float8 as key_us,
  (avg(cost) filter (where stages ? 'whole'))::float8 as whole_us
from (
  select camera, start from unsought
  where tenant = $1 and (cardinality($2::text[]) = 0 or camera = any($2))
    and start > $3 and start < $4 and classes && $5::text[]
  order by hashtext(camera || start::text) limit $7
) sample
left join lateral (
  select start, stages, has_change,
    (select sum((stage.value->>2)::bigint) from jsonb_each(stages) stage) as cost
  from camera_windows($1, sample.camera, sample.start,
    sample.start + $6 * interval '1 microsecond')
) w on true;

-- name: earlier_cost
-- Number and cost of analysed windows in the last backfills for any of these classes.
select sum(looked)::bigint as looked, sum(cost_us)::bigint as cost_us from (
  select looked, cost_us from backfill
  where tenant = $1 and classes && $2::text[] and looked > 0 order by created desc limit 20
) latest;

-- name: create_request
-- Adds the scope and the plan to an operation; returns nothing if it has them.
insert into backfill (tenant, id, cameras, classes, since, until, plan)
values ($1, $2::text::uuid, $3, $4, $5, $6, $7) on conflict (tenant, id) do nothing returning true;

-- name: request
-- One request with the state of its operation.
select id::text as id, o.state, o.progress, o.error->>'detail' as error, b.cameras, classes,
  since as since_us, until as until_us, plan, stretches, looked, unreadable, events, cost_us,
  o.created as created_us, o.updated as updated_us
from backfill b join operation o using (tenant, id) where tenant = $1 and id = $2::text::uuid;

-- name: open_requests
-- Open requests, oldest first; footage recorded after a request is not part of it.
select id::text as id, b.cameras, classes, since as since_us, least(until, b.created) as until_us
from backfill b join operation o using (tenant, id)
where tenant = $1 and o.state in ('queued', 'running') order by b.created, id;

-- name: begin_request
-- All analysts share the work, so none takes the operation's lease, and it stays due until its end.
update operation set state = 'running', updated = now()
where tenant = $1 and id = $2::text::uuid and state = 'queued';

-- name: end_request
-- Ends an open request. It has failed if none of its windows could be analysed.
update operation o set progress = 1, due = null, updated = now(),
  state = case when has_failed then 'failed' else 'succeeded' end,
  result = jsonb_build_object('analysed', looked, 'events', events, 'unreadable', unreadable),
  error = case when has_failed then jsonb_build_object('status', 409, 'detail',
    'none of its ' || unreadable || ' windows could be analysed: check that the footage still plays')
  end
from backfill b, lateral (select looked = 0 and unreadable > 0 as has_failed) outcome
where o.tenant = $1 and o.id = $2::text::uuid and (b.tenant, b.id) = (o.tenant, o.id)
  and o.state in ('queued', 'running');

-- name: delete_old_requests
-- Deletes requests whose operations are gone.
delete from backfill b
where tenant = $1 and not exists (select from operation o where o.tenant = $1 and o.id = b.id);

-- name: next_range
-- The next range to analyse in our partitions, begun before $7: the newest hour first, each from
-- its start, so that objects can be followed into the next range. The hour is found by the index
-- alone, as there may be millions of ranges.
with newest as materialized (
  select date_trunc('hour', start, 'UTC') as hour from unsought
  where tenant = $1 and (cardinality($2::text[]) = 0 or camera = any($2))
    and start > $3 and start < $4 and classes && $5::text[]
    and partition = any($6::smallint[]) and start < $7
  order by start desc limit 1
)
select camera, start as start_us,
  array(select unnest(classes) intersect select unnest($5::text[]) order by 1) as labels
from unsought
where tenant = $1 and (cardinality($2::text[]) = 0 or camera = any($2))
  and start > $3 and start < $4 and classes && $5::text[]
  and partition = any($6::smallint[]) and start < $7
  and start >= (select hour from newest)
order by camera, start limit 1;

-- name: unfinished_ranges
-- The ranges in our partitions that began at $7 or later.
select camera, start as start_us,
  array(select unnest(classes) intersect select unnest($5::text[]) order by 1) as labels
from unsought
where tenant = $1 and (cardinality($2::text[]) = 0 or camera = any($2))
  and start > $3 and start < $4 and classes && $5::text[]
  and partition = any($6::smallint[]) and start >= $7
order by camera, start;

-- name: is_owed
-- Whether classes are still to be analysed in a range.
select true from unsought where tenant = $1 and camera = $2 and start = $3 and classes @> $4;

-- name: windows_to_analyse
-- Windows of a range that live analysis passed to the detector: those with changes, and a sample of
-- the others.
select start as start_us, max(ends) as end_us from camera_windows($1, $2, $3, $4)
where stages ? 'detector'
group by start order by start;

-- name: mark_analysed
-- Marks classes as analysed in a range; returns nothing if another process has done it.
update unsought
set classes = array(select unnest(classes) except select unnest($4::text[]) order by 1)
where tenant = $1 and camera = $2 and start = $3 and classes @> $4 returning true;

-- name: delete_finished_range
-- Deletes a range in which no class is missing any more.
delete from unsought where tenant = $1 and camera = $2 and start = $3 and classes = '{}';

-- name: delete_earlier_results
-- Deletes the results of an earlier backfill for these classes in a range; returns the events that
-- lose a contribution.
delete from contribution
where tenant = $1 and camera = $2 and start >= $3 and start < $4 and sense = 'sought'
  and label = any($5::text[])
returning event::text as id;

-- name: live_objects
-- Positions of objects of some classes that live analysis found in a range.
select label, still, sights from contribution
where tenant = $1 and camera = $2 and start >= $3 and start < $4 and sense = 'seen'
  and label = any($5::text[]);

-- name: add_progress
-- Updates the progress of a request.
with counted as (
  update backfill set stretches = stretches + 1, looked = looked + $3, unreadable = unreadable + $4,
    events = events + $5, cost_us = cost_us + $6
  where tenant = $1 and id = $2::text::uuid
  returning stretches / greatest(1, (plan->>'stretches')::float8) as share
)
update operation set progress = least(1, share), updated = now() from counted
where tenant = $1 and id = $2::text::uuid and state <> 'succeeded';

-- name: stored_windows
-- The windows of a camera in a range, and whether they were skipped for a reason that may be over.
select start as start_us, max(ends) as end_us, max(version) as version,
  bool_and(outcome not in ('looked', 'quiet', 'camera', 'codec')) as is_due
from camera_windows($1, $2, $3, $4) group by start order by start;

-- name: stored_objects
-- The detections of a camera in a range.
select event::text as id, label, still, sights, appearance from contribution
where tenant = $1 and camera = $2 and start >= $3 and start < $4 and sense in ('seen', 'sought')
order by first, event;

-- name: merge_event
-- Gives the contributions of the event $2 since $4 to $3, and returns their end. Null: a user has
-- corrected one of the two, which must not spread to the other.
with moved as (
  delete from contribution
  where tenant = $1 and event = $2::text::uuid and start >= coalesce($4, '-infinity'::timestamptz)
    and not exists (select from correction where tenant = $1 and event in ($2::uuid, $3::text::uuid))
  returning *
), added as (
  insert into contribution
  select renamed.* from moved,
    jsonb_populate_record(null::contribution, to_jsonb(moved) || jsonb_build_object('event', $3)) renamed
  on conflict do nothing
)
select max(last) from moved;
