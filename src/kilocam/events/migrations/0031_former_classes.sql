-- The other classes that an event has had. An output of some classes may have sent it as one of them.
alter table event add column former_classes text[] not null default '{}';
alter table withdrawal add column former_classes text[] not null default '{}';
