-- name: corrected
-- Those of some events that a user has corrected.
select event::text as id from correction where tenant = $1 and event = any($2::text[]::uuid[]);

-- name: apply
-- Applies their corrections to the contributions of some events since a time. Plates and faces are
-- not set aside, because they expire earlier than events.
with relabelled as (
  update contribution c set label = k.label from correction k
  where c.tenant = $1 and c.event = any($2::text[]::uuid[])
    and c.start >= coalesce($3, '-infinity'::timestamptz)
    and k.tenant = $1 and k.event = c.event and k.label <> c.label
), dismissed as (
  delete from contribution c using correction k
  where c.tenant = $1 and c.event = any($2::text[]::uuid[])
    and c.start >= coalesce($3, '-infinity'::timestamptz)
    and k.tenant = $1 and k.event = c.event and k.label is null
  returning c.*
)
insert into dismissed_contribution (tenant, event, start, content)
select $1, event, start, to_jsonb(dismissed) - 'plate' - 'tags' - 'face' - 'person_id'
from dismissed
on conflict (tenant, event, start) do update set content = excluded.content;

-- name: drop_hits
-- Deletes the rule hits of events that began since a time, or at any time.
delete from rule_hit where tenant = $1 and event = any($2::text[]::uuid[])
  and at >= coalesce($3, '-infinity'::timestamptz);
