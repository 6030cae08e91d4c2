-- What a rule has told of a problem of Health; null in rows of earlier releases.
alter table notified add column problem jsonb;
grant update on notified to kilocam_app;
