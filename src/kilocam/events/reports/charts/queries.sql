-- name: windows
-- Windows by camera and hour since $3: all of them, and those whose outcome ($5) loses no event. They
-- are counted in units of 2 s, but begin up to 10 s apart, as the camera's key frames allow. Three
-- hours with the same high number tell that distance. Otherwise the last windows of the fullest hour
-- do. Of a site only the counts are stored, so three equal hours must do also with a low number.
with counted as (
  select camera, hour, max(last) as last, sum(windows::int) as offered,
    sum(case when outcome = any($5::text[]) then windows::int else 0 end) as covered,
    max(sum(windows::int)) over (partition by camera) as most
  from window_count
  where tenant = $1 and ($2::text[] is null or camera = any($2)) and hour >= $3 and hour < $4
  group by camera, hour
), cameras as (
  select camera, most, count(*) filter (where offered >= 0.95 * most) >= 3 as is_steady,
    max(last) filter (where offered = most) as last
  from counted group by camera, most
), scaled as materialized (
  select camera, coalesce(
    case when not (is_steady and most >= 1200) then (
      select least(avg(step_s), 1.5 * percentile_cont(0.5) within group (order by step_s)) / 2 from (
        select date_part('epoch', start - lag(start) over (order by start)) as step_s
        from camera_windows($1, cameras.camera, last - interval '2 minutes', last + interval '1 s')
      ) steps where step_s > 0 and step_s <= 11 having count(*) >= 5) end,
    case when is_steady and most >= 340 then greatest(1, 1800.0 / most) else 1 end) as units
  from cameras
)
select camera, array_agg((date_part('epoch', hour - $3::timestamptz) / 3600)::int) as hours,
  array_agg(offered * units) as offered, array_agg(covered * units) as covered
from counted join scaled using (camera) group by camera;

-- name: disabled_spans
-- By camera and hour since $3: in how many spans of five minutes all these classes were switched off.
select camera, floor(date_part('epoch', start - $3::timestamptz) / 3600)::int as hour, count(*) as spans
from unsought
where tenant = $1 and ($2::text[] is null or camera = any($2)) and start >= $3 and start < $4
  and classes @> $5::text[]
group by 1, 2;

-- name: crossings
-- Crossings of a line by direction and by the index of the time in $6 after which they happened.
-- Its marks (`rules/uncounted.py`) have their kind as the direction.
select camera, coalesce(direction, kind) as direction,
  width_bucket(at, $6::timestamptz[]) - 1 as hour, count(*) as crossings
from rule_hit
where tenant = $1 and camera = any($2::text[]) and at >= $3 and at < $4 and rule = $5
  and (kind = 'uncounted' or kind = 'line' and ($7::text[] is null or label = any($7)))
group by 1, 2, 3;

-- name: first_hits
-- The time of a rule's first stored hit on each of some cameras.
select asked.camera, first.at as at_us
from unnest($2::text[]) asked (camera) cross join lateral (
  select at from rule_hit where tenant = $1 and camera = asked.camera and rule = $3
  order by at limit 1
) first;

-- name: tracks
-- The first $9 foot points of up to $8 events of a camera, which a hash chooses. A camera's own
-- detection may have the whole picture as its box, and so no place. Positions behind masks are read
-- too, so that a track reaches their edge; their cells stay empty.
with chosen as (
  select id, best, count(*) over () as total from event
  where tenant = $1 and camera = $2 and start >= $3 and start < $4 and class = any($5::text[])
    and least((box ->> 2)::float8, (box ->> 3)::float8) < 1
    and ($6::text = '' or $6 = any(zones))
    and ($7::text = '' or id in (
      select event from rule_hit
      where tenant = $1 and camera = $2 and rule = $7 and at >= $3 and at < $4))
  order by md5(id::text) limit $8)
select total, best as best_us, array(
  select array[(sight -> 2 -> 0)::float8 + (sight -> 2 -> 2)::float8 / 2,
    (sight -> 2 -> 1)::float8 + (sight -> 2 -> 3)::float8]
  from (
    select sights from kilocam.contribution
    where tenant = $1 and event = chosen.id and start >= $3::timestamptz - interval '1 minute'
      and start < $4
    order by start limit $9) part, jsonb_array_elements(sights) sight
  order by (sight -> 0)::bigint limit $9) as feet
from chosen order by best;
