-- name: windows
-- Windows by camera and hour since $3: all of them, and those whose outcome ($5) loses no event.
select camera, array_agg((date_part('epoch', hour - $3::timestamptz) / 3600)::int) as hours,
  array_agg(offered) as offered, array_agg(covered) as covered
from (
  select camera, hour, sum(windows::int) as offered,
    sum(case when outcome = any($5::text[]) then windows::int else 0 end) as covered
  from window_count
  where tenant = $1 and ($2::text[] is null or camera = any($2)) and hour >= $3 and hour < $4
  group by camera, hour
) each group by camera;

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
-- detection may have the whole picture as its box, and so no place.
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
    select sights from contribution
    where tenant = $1 and event = chosen.id and start >= $3::timestamptz - interval '1 minute'
      and start < $4
    order by start limit $9) part, jsonb_array_elements(sights) sight
  order by (sight -> 0)::bigint limit $9) as feet
from chosen order by best;
