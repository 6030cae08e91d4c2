-- name: answers
-- What a model has answered about some events, whose pictures are of [$5, $6].
select event::text as id, at as at_us, masks, yes from picture_check
where tenant = $1 and event = any($2::text[]::uuid[]) and model = $3 and questions = $4
  and at >= $5 and at <= $6;

-- name: save
-- Saves the answers about one picture.
insert into picture_check (tenant, camera, event, at, model, masks, questions, yes)
values ($1, $2, $3::text::uuid, $4, $5, $6, $7, $8::real[])
on conflict do nothing;
