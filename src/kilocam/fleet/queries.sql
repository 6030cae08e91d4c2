-- name: append_event
-- Append an event. The primary key refuses a version that exists.
insert into fleet_event (tenant, aggregate, version, kind, data, actor)
values ($1, $2, $3, $4, $5, $6)
returning id, at as at_us;

-- name: last_version
-- The newest version of an aggregate; 0 if it has no events.
select coalesce(max(version), 0) from fleet_event where tenant = $1 and aggregate = $2;

-- name: put_tenant
-- Projection of tenant_added.
insert into tenant (tenant, id, name, created) values ($1, $2, $3, $4);

-- name: tenants
-- A page of tenants by id.
select id, name, created as created_us from tenant
where tenant = $1 and id > $2 order by id limit $3;

-- name: put_camera
-- Projection of camera_added and camera_changed.
insert into camera (tenant, id, url, detect_url, sealed_url, sealed_detect_url, transport, keep_us,
  enabled, declared, version, created, updated, weight, options)
values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $12, $13, $14)
on conflict (tenant, id) do update set url = excluded.url, detect_url = excluded.detect_url,
  sealed_url = excluded.sealed_url, sealed_detect_url = excluded.sealed_detect_url,
  transport = excluded.transport, keep_us = excluded.keep_us, enabled = excluded.enabled,
  declared = excluded.declared, version = excluded.version, updated = excluded.updated,
  weight = excluded.weight, options = excluded.options;

-- name: drop_camera
-- Projection of camera_removed.
delete from camera where tenant = $1 and id = $2;

-- name: has_camera
-- Whether there is a camera.
select 1 from camera where tenant = $1 and id = $2;

-- name: camera
-- One camera, held until the transaction ends.
select tenant, id, url, detect_url, sealed_url, sealed_detect_url, transport, keep_us, enabled,
  weight, options, declared, version, created as created_us, updated as updated_us
from camera where tenant = $1 and id = $2 for update;

-- name: cameras
-- A page of cameras by id.
select tenant, id, url, detect_url, sealed_url, sealed_detect_url, transport, keep_us, enabled,
  weight, options, declared, version, created as created_us, updated as updated_us
from camera where tenant = $1 and id > $2 and ($4::text[] is null or id = any($4))
order by id limit $3;

-- name: camera_names
-- All cameras with their names and groups, which are in documents of the kind $2.
select c.id, d.data->>'name' as name, d.data->'groups' as groups
from camera c left join document d on d.tenant = c.tenant and d.kind = $2 and d.id = c.id
where c.tenant = $1 order by c.id;

-- name: cameras_named
-- Cameras whose ids have a prefix, with their addresses.
select id, url, enabled from camera where tenant = $1 and starts_with(id, $2);

-- name: recorded
-- Enabled cameras of the tenant, and when they were added.
select id, created as created_us from camera where tenant = $1 and enabled order by id;

-- name: weights
-- Cameras of the tenant that are analysed more or less often than others.
select id, weight from camera where weight <> 1;

-- name: declared_cameras
-- Ids of the tenant's declared cameras.
select id from camera where tenant = $1 and declared order by id;

-- name: tenants_with_declared_cameras
-- Control only: tenants with declared cameras.
select distinct tenant from camera where declared order by tenant;

-- name: cameras_fingerprint
-- Control only: changes whenever a camera does.
select count(*) as many, sum(version) as versions, max(updated) as updated_us from camera;

-- name: assigned_cameras
-- Control only: cameras to record, and disabled ones for their retention.
select tenant, id, sealed_url, sealed_detect_url, transport, options, keep_us, version, enabled
from camera where url not like 'site:%' order by tenant, id;

-- name: put_rule
-- Projection of rule_put.
insert into rule (tenant, camera, name, definition, version, updated)
values ($1, $2, $3, $4, $5, $6)
on conflict (tenant, camera, name) do update set definition = excluded.definition,
  version = excluded.version, updated = excluded.updated;

-- name: drop_rule
-- Projection of rule_removed.
delete from rule where tenant = $1 and camera = $2 and name = $3;

-- name: masked
-- Cameras with a mask or a blur.
select distinct camera from rule where tenant = $1 and definition->>'kind' in ('mask', 'blur')
order by camera;

-- name: analysis_rules
-- The ignored areas and the lines of all cameras.
select camera, name, definition, version from rule
where tenant = $1 and definition->>'kind' in ('ignore', 'line') order by camera, name;

-- name: zones_of_class
-- The zones of all cameras that name a class.
select camera, name, definition, version, updated from rule
where tenant = $1 and definition->>'kind' = 'zone' and definition->'classes' ? $2
order by camera, name;

-- name: rules_version
-- Changes whenever a rule of the tenant does, or a camera with object filters.
select count(*) || '/' || coalesce(sum(version + extract(epoch from updated)), 0) from (
  select version, updated from rule where tenant = $1
  union all
  select version, updated from camera where tenant = $1 and options ?| '{min_score,min_area}'
) versions;

-- name: object_filters
-- The least scores and sizes of the cameras that have any.
select id, options->'min_score' as scores, options->'min_area' as areas from camera
where tenant = $1 and options ?| '{min_score,min_area}';

-- name: rules
-- The rules of one camera by name.
select camera, name, definition, version, updated as updated_us from rule
where tenant = $1 and camera = $2 order by name;

-- name: cameras_with_rules
-- Those of some cameras that have a rule for tracked objects. A parcel area is none.
select distinct camera from rule where tenant = $1 and camera = any($2::text[])
  and definition -> 'classes' is distinct from '["package"]'::jsonb;

-- name: put_token
-- Projection of token_created.
insert into token (tenant, id, role, name, hash, created, expires)
values ($1, $2, $3, $4, $5, $6, $7);

-- name: revoke_token
-- Projection of token_revoked.
update token set revoked = $3 where tenant = $1 and id = $2;

-- name: token
-- One token with the hash of its secret.
select tenant, id, role, name, hash, created as created_us, expires as expires_us,
  revoked as revoked_us
from token where tenant = $1 and id = $2;

-- name: unrevoked_tokens
-- Those of some tokens that exist and are not revoked.
select id from token where tenant = $1 and id = any($2::text[]) and revoked is null;

-- name: tokens
-- A page of tokens by id.
select tenant, id, role, name, created as created_us, expires as expires_us, revoked as revoked_us
from token where tenant = $1 and id > $2 order by id limit $3;

-- name: footage_orders
-- Open requests to a site, oldest first.
select id::text as id, site, camera, start as start_us, ends as end_us, come, size,
  ended is not null as ended, problem
from footage_order where tenant = $1 and site = $2 and ended is null order by ordered limit 100;

-- name: footage_order
-- One request.
select id::text as id, site, camera, start as start_us, ends as end_us, come, size,
  ended is not null as ended, problem
from footage_order where tenant = $1 and id = $2::text::uuid;

-- name: move_order
-- Update the progress or the result of a request.
update footage_order set come = $4, size = $5, problem = $6,
  ended = case when $7 then now() end
where tenant = $1 and site = $2 and id = $3::text::uuid and ended is null;

-- name: forget_orders
-- Delete requests that ended over 30 days ago.
delete from footage_order where tenant = $1 and ended < now() - interval '30 days';

-- name: camera_version
-- The settings that a camera had in one version.
select data from fleet_event
where tenant = $1 and aggregate = $2 and version = $3 and kind <> 'camera_removed';

-- name: switched_off_times
-- When a camera was switched off, within $3 to $4.
select greatest(at, $3) as start_us, least(until, $4) as end_us from (
  select at, lead(at) over (order by version) as until, data->'enabled' = 'false' and data->>'url' <> '' as is_off
  from fleet_event where tenant = $1 and aggregate = $2
) versions
where is_off and at < $4 and coalesce(until > $3, true) order by 1;

-- name: documents
-- All documents of a kind, or those with the given ids.
select data from document
where tenant = $1 and kind = $2 and ($3::text[] is null or id = any($3)) order by id;

-- name: owned_documents
-- The documents of a kind that belong to some users.
select data from document where tenant = $1 and kind = $2 and data->>'owner' = any($3) order by id;

-- name: hold_document
-- One document, held until the transaction ends.
select data from document where tenant = $1 and kind = $2 and id = $3 for update;

-- name: count_documents
-- How many other documents of this kind there are.
select count(*) from document where tenant = $1 and kind = $2 and id <> $3;

-- name: put_document
-- Add a document; replace an existing one only if $5 is true.
insert into document (tenant, kind, id, data) values ($1, $2, $3, $4)
on conflict (tenant, kind, id) do update set data = excluded.data where $5;

-- name: drop_chosen_camera
-- Move a camera from the list `cameras` to `removed_cameras` in the documents of a kind.
update document set data = data || jsonb_build_object('cameras', (data->'cameras') - $3::text,
  'removed_cameras', (coalesce(data->'removed_cameras', '[]') - $3::text) || to_jsonb($3::text))
where tenant = $1 and kind = $2 and data->'cameras' ? $3::text;

-- name: drop_document
-- Remove a document.
delete from document where tenant = $1 and kind = $2 and id = $3;

-- name: add_audit_entry
-- An entry may come twice if the result of a commit was lost.
insert into audit_log (tenant, id, at, actor, actor_name, address, action, camera, detail)
values ($1, $2::text::uuid, $3, $4, $5, $6, $7, $8, $9) on conflict do nothing;

-- name: drop_old_audit_entries
-- The trigger of the table has the same age. Each write takes a part: a long delete would hold up
-- live events.
delete from audit_log where tenant = $1 and (at, id) in (
  select at, id from audit_log where tenant = $1 and at < now() - interval '400 days'
  order by at limit 2000) and at < now() - interval '400 days';

-- name: audit_entries
-- The newest entries before a position that contain a text, or are about one of some cameras ($6). Changes of
-- a camera have its id in quotation marks in `detail`. $7 are further actions that count as found.
select tenant, id::text as id, at as at_us, actor, actor_name, address, action, camera, detail
from audit_log
where tenant = $1 and ($2::timestamptz is null or (at, id) < ($2, $3::text::uuid))
  and at >= coalesce($8, '-infinity'::timestamptz) and at < coalesce($9, 'infinity'::timestamptz)
  and (camera = any($6::text[]) or action = any($7::text[]) or strpos(lower(
    concat_ws(' ', actor, actor_name, action, replace(action, '_', ' '), camera, detail)
  ), lower($4)) > 0 or cardinality($6) > 0 and string_to_array(detail, '"') && $6)
order by at desc, audit_log.id desc limit $5;

-- name: drop_owned_documents
-- Remove the private documents of a user.
delete from document
where tenant = $1 and data->>'owner' = $2 and data->'shared' is distinct from 'true';

-- name: zones
-- All cameras with their rules of the kinds $2; a camera without any has one row without a name.
select c.id as camera, r.name, r.definition->'classes' as classes, d.data->>'title' as title, r.updated,
  r.definition->>'kind' as kind, r.definition->>'zone' as zone
from camera c
left join rule r on (r.tenant, r.camera) = (c.tenant, c.id) and r.definition->>'kind' = any($2)
left join document d on (d.tenant, d.kind, d.id) = (r.tenant, 'rule title', r.camera || '/' || r.name)
where c.tenant = $1 order by r.name, c.id;

-- name: zone_names
-- Names of the zones of some cameras, or of all; a row for each title of a name.
select r.name, min(d.data->>'title') as title, array_agg(r.camera order by r.camera) as cameras
from rule r
left join document d on (d.tenant, d.kind, d.id) = (r.tenant, 'rule title', r.camera || '/' || r.name)
where r.definition->>'kind' = 'zone' and ($1::text[] = '{}' or r.camera = any($1))
group by r.name, lower(d.data->>'title');

-- name: camera_classes
-- Cameras of the tenant with their own choice of objects to detect.
select id, data->'classes' as classes from document where kind = $1 and data->'classes' <> '[]';

-- name: without_address
-- The cameras that only have imported footage.
select id from camera where tenant = $1 and url = '';

-- name: tokens_made_by
-- The tokens that a subject has made, and those that were made with them; revoked ones too.
with recursive made(subject) as (
  select $2::text
  union
  select e.aggregate from fleet_event e join made on e.actor = made.subject
  where e.tenant = $1 and e.kind = 'token_created'
)
select tenant, id, role, name, created as created_us, expires as expires_us, revoked as revoked_us
from token where tenant = $1 and 'token/' || id in (select subject from made) order by created;

-- name: tokens_of_provider_users
-- The valid tokens that users of the OpenID provider have made, also by means of other tokens. Each
-- works while the provider confirms its maker as an administrator. A user without a time has no limit.
with recursive made(token, subject) as (
  select id, 'token/' || id from token
  where tenant = $1 and revoked is null and (expires is null or expires > now())
  union
  select made.token, e.actor from made
  join fleet_event e on (e.tenant, e.aggregate, e.version) = ($1, made.subject, 1)
  where made.subject like 'token/%'
)
select made.token, d.id as maker,
  case when d.data->>'role' = 'admin' then (d.data->>'confirmed_until_us')::bigint else 0 end as until_us
from made join document d on (d.tenant, d.kind, d.id) = ($1, 'user', substr(made.subject, 6))
where made.subject like 'user/%' and d.data->>'kind' = 'oidc';

-- name: removed_cameras
-- The removed cameras of the tenant $1, or of all, with their last addresses and their names, which
-- are in documents of the kind $2.
select gone.tenant, split_part(gone.aggregate, '/', 2) as id, coalesce(d.data->>'name', '') as name,
  coalesce(before.data->>'url', '') as url, gone.at as removed_us
from fleet_event gone
left join fleet_event before on (before.tenant, before.aggregate, before.version)
  = (gone.tenant, gone.aggregate, gone.version - 1)
left join document d on (d.tenant, d.kind, d.id) = (gone.tenant, $2, split_part(gone.aggregate, '/', 2))
where ($1::text is null or gone.tenant = $1) and gone.kind = 'camera_removed' and not exists (
  select from fleet_event later
  where (later.tenant, later.aggregate, later.version) = (gone.tenant, gone.aggregate, gone.version + 1))
order by gone.at desc;
