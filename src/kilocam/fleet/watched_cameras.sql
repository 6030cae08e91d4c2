-- name: watched
-- Enabled cameras that are recorded here, and whose health is not switched off.
select id from camera
where tenant = $1 and enabled and url not like 'site:%' and not options @> '{"health": false}';

-- name: enrichment_switches
-- Cameras whose OCR or speech recognition is switched off, in at most three groups.
select options @> '{"ocr": false}' as ocr, options @> '{"speech": false}' as speech,
  array_agg(id) as ids
from camera
where tenant = $1 and (options @> '{"ocr": false}' or options @> '{"speech": false}')
group by 1, 2;
