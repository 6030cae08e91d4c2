-- name: counted_days
-- The days with whole sums that touch a time range.
select array(
  select day from counted_day
  where tenant = $1 and is_whole and day >= date_trunc('day', $2::timestamptz, 'UTC') and day < $3
  order by day);

-- name: read_sums
-- The sums of the days $6, without the classes $2; $3 to $5 restrict cameras, classes and zones.
-- Each pair of `sums` has a place and its events; `first` is to be subtracted from the place.
select camera, class, of_camera, $7::int as first, string_agg(sums, '') as sums
from event_count where {{is_counted}} and day = any($6) group by 1, 2, 3;

-- name: count_range
-- The same from the events that began in [$6, $7). A place is the index of a time in $8.
select camera, class, of_camera, 0 as first,
  string_agg(int4send(part) || int4send(events::int), '') as sums
from (
  select camera, class, {{is_of_camera}} as of_camera,
    width_bucket(start, $8::timestamptz[]) - 1 as part, count(*) as events
  from event where {{is_counted}} and start >= $6 and start < $7 and {{is_activity}}
  group by 1, 2, 3, 4
) each group by 1, 2, 3;

-- name: tenants_to_count
-- Tenants with at least $2 events of a day, and without whole sums of it; control only.
select tenant from event where start >= $1 and start < $1::timestamptz + interval '24 hours'
group by tenant having count(*) >= $2
except select tenant from counted_day where day = $1 and is_whole;

-- name: lock_day
-- Waits for the transactions that have changed a tenant's day; further ones wait until the commit.
select pg_advisory_xact_lock(count_lock($1, $2));

-- name: begin_day
-- From now on, the triggers add each change of the day to its sums.
insert into counted_day (tenant, day) values ($1, $2) on conflict do nothing;

-- name: cameras_to_count
-- The cameras with events or sums of a day.
select distinct camera from event
where tenant = $1 and start >= $2 and start < $2::timestamptz + interval '24 hours'
union select camera from event_count where tenant = $1 and day = $2;

-- name: drop_sums
-- Deletes the sums of a camera's day.
delete from event_count where tenant = $1 and day = $2 and camera = $3;

-- name: put_sums
-- Counts a camera's day.
insert into event_count
select $1::text, $2::timestamptz, $3::text, class, zones, of_camera,
  string_agg(int4send(quarter::int) || int4send(events::int), '')
from (
  select class, zones, {{is_of_camera}} as of_camera,
    floor(date_part('epoch', start) / 900) as quarter, count(*) as events
  from event
  where tenant = $1 and camera = $3 and start >= $2 and start < $2 + interval '24 hours'
    and {{is_activity}}
  group by 1, 2, 3, 4
) each group by class, zones, of_camera;

-- name: finish_day
-- Lets counts read the day's sums.
update counted_day set is_whole = true where tenant = $1 and day = $2;
