-- name: rules_version
-- Changes whenever a rule of the tenant does.
select count(*) || '/' || coalesce(sum(xmin::text::bigint), 0) from document
where tenant = $1 and kind = 'notification rule';

-- name: rules
-- All rules of a tenant.
select data->>'name' as name, data::text as text from document
where tenant = $1 and kind = 'notification rule' order by id;

-- name: hold_rules
-- API servers add to the notifications of a rule one after the other, or each would begin a group.
select pg_advisory_xact_lock(hashtext('notification rule'), lock) from (
  select distinct hashtext($1 || '/' || rule) as lock from unnest($2::text[]) rule order by 1) locks;

-- name: count_once
-- Those keys that their rules have not counted before.
insert into notified (tenant, rule, key, is_fault)
select $1, each.*, false from unnest($2::text[], $3::text[]) each
on conflict do nothing returning rule, key;

-- name: add
-- Count an occurrence in the newest notification that it follows within $13 microseconds, or begin a
-- group, which lasts $14 at most. With $15, only one of its camera. A real visit must not vanish in the
-- notification of a false event. $16 has its own topic, and then those of other groups that it may join;
-- it keeps these open no longer. A thing that had a message under the topic $17 gets no second one.
with times as (
  select $13::bigint * interval '1 microsecond' as quiet, $14::bigint * interval '1 microsecond' as longest
), joined as (
  update notification set count = count + 1,
    last = case when topic = ($16::text[])[1] then greatest(last, $9) else last end
  where tenant = $1 and $13 > 0 and id = (
    select id from notification n
    where tenant = $1 and rule = $3 and kind = $5 and (not $15::boolean or camera = $6)
      and last > $9::timestamptz - (select quiet from times) and at > $9 - (select longest from times)
      and at < $9 + (select quiet from times) and not_checked = $10 and detail = $12
      and topic = any($16)
      and not exists (select from correction c
        where c.tenant = $1 and c.camera = n.camera and c.event::text = n.event)
    order by topic = $16[1] desc, id desc limit 1)
  returning id
)
insert into notification (tenant, owner, rule, rule_name, kind, camera, label, event, at, last,
  not_checked, region, detail, topic)
select $1, $2, $3, $4, $5, $6, $7, $8, $9, $9, $10, $11, $12, $16[1]
where not exists (select from joined) and not exists (
  select from notification where tenant = $1 and rule = $3 and at > $9 - (select longest from times)
    and event = $8 and topic = $17);

-- name: cancel
-- The messages of a removed rule are not sent any more, also if a new rule gets its id.
update notification set due = null where tenant = $1 and rule = $2 and due is not null;

-- name: newest
-- The newest notifications of a user before an id, but none that is only about a dismissed event.
-- $6 chooses those about `visitors` or about the `system`. There, a problem's end only shows until seen.
select id, rule, kind, n.camera, coalesce(c.label, n.label) as label, n.event,
  n.at as at_us, count, acknowledged, attempts, reached, problem, not_checked, region, detail,
  coalesce(nullif(rule_name, ''), (select d.data->>'name' from document d
    where d.tenant = $1 and d.kind = 'notification rule' and d.id = n.rule
      and d.data->>'owner' = n.owner), '') as rule_name
from notification n
  left join correction c on c.tenant = $1 and c.camera = n.camera and c.event::text = n.event
where n.tenant = $1 and owner = $2 and ($3::text[] is null or n.camera = any($3 || ''::text))
  and ($4::bigint is null or id < $4) and (c.event is null or c.label is not null or count > 1)
  and ($6::text is null or (kind in ('event', 'search')) = ($6 = 'visitors')
    and not (kind like '%\_over' and acknowledged))
order by id desc limit $5;

-- name: last_fired
-- The newest occurrence of each of some rules.
select each.rule, newest.last from unnest($2::text[]) each (rule), lateral (
  select last from notification where tenant = $1 and rule = each.rule order by at desc limit 1
) newest;

-- name: acknowledge
-- Mark notifications of a user.
update notification set acknowledged = true where tenant = $1 and owner = $2 and id = any($3);

-- name: prune
-- Delete old rows, and the topics of groups that have ended.
with counted as (
  delete from notified where tenant = $1 and not is_fault and at < now() - interval '2 days'
), ended as (
  update notification set topic = '' where tenant = $1 and topic <> ''
    and at between now() - interval '30 days' and now() - interval '1 hour'
), reviewed as (
  delete from reviewed_event where tenant = $1 and at < now() - interval '90 days'
)
delete from notification where tenant = $1 and at < now() - interval '30 days';

-- name: clear
-- Delete the rows of a removed user.
with reviewed as (delete from reviewed_event where tenant = $1 and owner = $2)
delete from notification where tenant = $1 and owner = $2;
