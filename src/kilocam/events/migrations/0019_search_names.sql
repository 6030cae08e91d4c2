-- False for searches that earlier releases saved; their words are corrected when they are next used.
alter table saved_search add column has_checked_words boolean not null default false;
