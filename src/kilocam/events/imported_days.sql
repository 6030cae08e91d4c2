-- name: held_days
-- The days before $1 with footage that was imported since. `ranges` changes with that footage.
select to_char(start at time zone 'UTC', 'YYYYMMDD') as day, count(*) || '/' || min(imported) as ranges
from imported_range where start < $1 and imported >= $1 group by 1;

-- name: settled_days
-- The days before $1 whose last import was before $2, the newest first.
select date_trunc('day', start, 'UTC') as day_us, max(imported) as imported_us from imported_range
where start < $1 group by 1 having max(imported) < $2 order by 1 desc;

-- name: drop_other_rows
-- Deletes up to $3 rows of a partition that belong to no import since $1. A row may begin $2
-- microseconds before its footage. Only a delete from the whole table runs its triggers.
delete from @table where @time >= @day and @time < @day + interval '24 hours' and ctid = any(array(
  select ctid from @partition stored
  where tenant not in (select fenced_tenants()) and not exists (
    select from imported_range r
    where r.tenant = stored.tenant and r.camera = stored.@camera and r.imported >= $1
      and r.start <= stored.@time + $2::bigint * interval '1 microsecond' and r.ends > stored.@time)
  limit $3));

-- name: drop_old_ranges
-- Deletes up to $2 ranges whose footage and import were before a time.
delete from imported_range where ctid = any(array(
  select ctid from imported_range where start < $1 and imported < $1
    and tenant not in (select fenced_tenants()) limit $2));
