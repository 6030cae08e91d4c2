-- A `Condition` with its version. Null: an earlier release saved the search in the other columns.
alter table saved_search add column condition jsonb;
-- What a message needs beside the event, such as the line that was crossed.
alter table alert add column detail jsonb not null default '{}';
alter table alert_check add column detail jsonb not null default '{}';

-- Whose search it is: of a user here, of the central server, or of a notification rule. It follows
-- from the name, because servers of earlier releases may still add rows.
alter table saved_search add column origin text not null generated always as (case
  when ascii(name) = 30 then 'central' when starts_with(name, e'\x1frule/') then 'rule'
  else 'local' end) stored;
alter table alert add column origin text not null generated always as (case
  when ascii(search) = 30 then 'central' when starts_with(search, e'\x1frule/') then 'rule'
  else 'local' end) stored;
create index on alert (tenant, origin, number);
