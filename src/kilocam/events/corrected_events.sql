-- name: corrected
-- Those of some events that a user has corrected.
select event::text as id from correction where tenant = $1 and event = any($2::text[]::uuid[]);

-- name: apply
-- Applies their corrections to the contributions of some events since a time. Enrichments expire
-- earlier than events, so `CorrectionStore` sets them aside under one key of their own.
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
on conflict (tenant, event, start) do update set
  content = dismissed_contribution.content || excluded.content;

-- name: clear_enrichments
-- Takes the enrichments from dismissed events that began since a time.
update dismissed_contribution set content = content - 'enrichments' - 'read_boxes'
where tenant = $1 and event = any($2::text[]::uuid[])
  and start >= coalesce($3, '-infinity'::timestamptz);

-- name: drop_hits
-- Deletes the rule hits of events that began since a time, or at any time.
delete from rule_hit where tenant = $1 and event = any($2::text[]::uuid[])
  and at >= coalesce($3, '-infinity'::timestamptz);
