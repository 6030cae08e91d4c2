-- name: add
-- Adds [$3, $4), which lies in one day. It is joined with that day's ranges within a tenth of a second.
with joined as (
  delete from imported_range where tenant = $1 and camera = $2
    and start >= date_trunc('day', $3::timestamptz, 'UTC')
    and start < date_trunc('day', $3, 'UTC') + interval '24 hours'
    and ends >= $3 - interval '0.1 s' and start <= $4::timestamptz + interval '0.1 s'
  returning start, ends, imported
)
insert into imported_range (tenant, camera, start, ends, imported)
select $1, $2, least(min(start), $3), greatest(max(ends), $4), greatest(max(imported), $5::timestamptz)
from joined;

-- name: remove
-- Takes [$3, $4) out of the ranges.
with cut as (
  delete from imported_range where tenant = $1 and camera = $2 and ends > $3 and start < $4
  returning start, ends, imported
)
insert into imported_range (tenant, camera, start, ends, imported)
select $1, $2, start, $3, imported from cut where start < $3
union all select $1, $2, $4, ends, imported from cut where ends > $4
order by 3;

-- name: spans
-- The ranges of a camera, cut to [$3, $4).
select greatest(start, $3) as start_us, least(ends, $4) as end_us from imported_range
where tenant = $1 and camera = $2 and start > $3::timestamptz - interval '24 hours' and start < $4
  and ends > $3;

-- name: extents
-- The first and last moment of some cameras. A new stretch begins after a minute without footage.
select camera, min(start) as start_us, max(ends) as end_us,
  max(start) filter (where begins is not false) as last_start_us
from (
  select camera, start, ends,
    start - lag(ends) over (partition by camera order by start) > interval '1 minute' as begins
  from imported_range where tenant = $1 and ($2::text[] is null or camera = any($2))
) each group by camera;

-- name: of_events
-- The range in which each of some events began, if there is one.
select each.id, last.* from unnest($2::text[], $3::text[], $4::timestamptz[]) each (id, camera, at), lateral (
  select camera, start as start_us, ends as end_us, imported as imported_us from imported_range
  where tenant = $1 and camera = each.camera and start <= each.at order by start desc limit 1
) last where last.end_us > each.at;

-- name: days
-- The newest $5 days with imported footage of some cameras in [$3, $4), each from its first to its
-- last moment.
select greatest(min(start), $3) as start_us, least(max(ends), $4) as end_us from imported_range
where tenant = $1 and ($2::text[] is null or camera = any($2)) and ends > $3 and start < $4
  and $3::timestamptz < $4::timestamptz
group by date_trunc('day', start, 'UTC') order by 1 desc limit $5;

-- name: imported_since
-- The ranges that were imported at $2 or later.
select camera, start as start_us, ends as end_us, imported as imported_us from imported_range
where tenant = $1 and imported >= $2 order by camera, start;

-- name: last_imports
-- The days with imported footage, and the last import of each.
select date_trunc('day', start, 'UTC') as day_us, max(imported) as imported_us from imported_range
where tenant = $1 group by 1;

-- name: hours
-- The windows of a camera by hour and outcome, in the hours around [$3, $4).
select camera, hour as hour_us, outcome, sum(windows)::bigint as windows, max(last) as last_us
from window_count
where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $3::timestamptz, 'UTC') and hour < $4
group by camera, hour, outcome order by hour, outcome;
