-- What the message needs beside the event, such as the line that was crossed.
alter table notification add column detail jsonb not null default '{}';
