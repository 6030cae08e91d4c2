-- Only occurrences with the same topic, such as one kind of sound, form a group. It is a hash, and is
-- emptied after the group has ended.
alter table notification add column topic text not null default '';
