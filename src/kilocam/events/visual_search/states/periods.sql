-- name: periods
-- The events of a box ($3) that begin in a range, and the last one of the week before; oldest first.
with own as not materialized (
  select id::text as id, state, start as start_us, ends as end_us, score from event
  where tenant = $1 and camera = $2 and class = 'state' and state_box = $3
)
(select * from own where start_us < $4 and start_us > $4::timestamptz - interval '7 days'
  order by start_us desc limit 1)
union all
select * from own where start_us >= $4 and start_us < $5
order by start_us;

-- name: drop_contributions
-- Deletes all contributions of some events, which began since a time.
delete from contribution where tenant = $1 and event = any($2::text[]::uuid[]) and start >= $3;

-- name: fault_start
-- Since when a camera has had one of some faults.
select min(start) from camera_fault where tenant = $1 and camera = $2 and label = any($3::text[]);

-- name: faults
-- The times of some faults of a camera that overlap a range.
select start as start_us, case when still then $5 else ends end as end_us from event
where tenant = $1 and camera = $2 and class = any($3::text[]) and start < $5 and (still or ends > $4)
order by start;

-- name: quiet_steps
-- The steps of $5 microseconds in which analysis has seen no change.
select date_bin($5::bigint * interval '1 microsecond', start, 'epoch') as start_us
from camera_windows($1, $2, $3, $4)
group by 1 having every(outcome in ('quiet', 'looked') and not has_change);
