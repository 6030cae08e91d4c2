-- name: claim_due
-- Take notifications to send, new ones first. `corrected` is the class that a user has given the
-- only event since; it is empty if that event is dismissed.
update notification n set due = now() + make_interval(secs => $4), attempts = attempts + 1
where tenant = $1 and id in (
  select id from notification where tenant = $1 and due <= now() and region = $2
  order by attempts > 0, due limit $3 for update skip locked
)
returning n.*, at as at_us, (
  select coalesce(c.label, '') from correction c
  where c.tenant = $1 and c.camera = n.camera and c.event::text = n.event and n.count = 1
) as corrected;

-- name: save
-- How far some attempts have come; without a wait there is no further one. Those of a removed rule
-- have ended already.
update notification n
set reached = s.reached, problem = s.problem, due = now() + make_interval(secs => s.wait_s)
from jsonb_to_recordset($2) s (id bigint, reached text[], problem text, wait_s float8)
where n.tenant = $1 and n.id = s.id and n.due is not null returning n.id;
