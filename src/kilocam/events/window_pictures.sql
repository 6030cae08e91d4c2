-- name: put_window_pictures
-- Replaces the pictures of some windows; null deletes them. Windows older than $5 seconds are left
-- out, as their partition may be dropped already. The age of imported ones counts from the import.
with given as (
  select * from unnest($2::text[], $3::timestamptz[], $4::bytea[]) each (camera, start, pictures)
), emptied as (
  delete from window_pictures stored using given
  where stored.tenant = $1 and stored.camera = given.camera and stored.start = given.start
    and given.pictures is null
)
insert into window_pictures (tenant, camera, start, pictures)
select $1, camera, start, pictures from given
where pictures is not null and (start > now() - $5::int * interval '1 second'
  or imported_at($1, camera, start) > now() - $5::int * interval '1 second')
on conflict (tenant, camera, start) do update set pictures = excluded.pictures;

-- name: analysed_windows
-- The windows of camera $2 that last into the range from $3 to $4; a window is shorter than a
-- minute. Of several versions, an analysed one counts.
select distinct on (each.start) each.start as start_us, ends as end_us, outcome, has_change, stages,
  pictures
from camera_windows($1, $2, $3::timestamptz - interval '1 minute', $4) each
  left join window_pictures stored on stored.tenant = $1 and stored.camera = $2
    and stored.start = each.start and stored.start >= $3::timestamptz - interval '1 minute'
    and stored.start < $4
where ends > $3
order by each.start, outcome <> 'looked', version desc;

-- name: sampled_pictures
-- At most $5 rows of a camera, evenly spread over a range. Each number $6 gives the next ones.
select start as start_us, pictures from (
  select start, pictures, row_number() over (order by start) as number, count(*) over () as total
  from window_pictures where tenant = $1 and camera = $2 and start >= $3 and start < $4
) each where (number + $6) % (total / $5 + 1) = 0;
