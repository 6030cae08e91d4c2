-- name: was_blind
-- Whether a camera had, between $3 and $4, one of the faults $5, or $6 seconds without a window in
-- which a visit would have been noticed. Erased time is blind, and so is imported time, which raises no
-- alerts.
select exists (
    select from (
      select start - lag(ends, 1, $3::timestamptz) over (order by start) as unseen from (
        select start, ends from camera_windows($1, $2, $3, $4)
        where outcome in ('looked', 'quiet', 'camera')
        union all select $4, $4) seen
    ) steps where unseen > make_interval(secs => $6))
  or exists (select from erasure where tenant = $1 and camera = $2 and ends > $3 and start < $4)
  or exists (select from imported_range where tenant = $1 and camera = $2
    and least(ends, $4) - greatest(start, $3) > make_interval(secs => $6))
  or exists (select from camera_fault
    where tenant = $1 and camera = $2 and label = any($5::text[]) and start < $4)
  or exists (select from event
    where tenant = $1 and camera = $2 and class = any($5) and ends > $3
      and start between $3::timestamptz - interval '7 days' and $4);

-- name: was_state_unknown
-- Whether no event told the state of the box $5 for $6 seconds between $3 and $4.
select exists (
  select from unnest(tstzmultirange(tstzrange($3, $4)) - (
    select coalesce(range_agg(tstzrange(start, ends, '[]')), '{}') from event
    where tenant = $1 and camera = $2 and class = 'state' and state_box = $5 and ends >= $3
      and start between $3::timestamptz - interval '26 hours' and $4)) gap
  where upper(gap) - lower(gap) > make_interval(secs => $6));
