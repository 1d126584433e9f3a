-- The account of a sale outlives Redis: its numbers, and the buyers who got nothing.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.version_sample');
-- Earlier releases did not mark their samples, so only purge deletes those.
ALTER TABLE seckill.version_sample ADD COLUMN routine boolean NOT NULL DEFAULT false;

CREATE TABLE seckill.version_account (
    activity_id      text NOT NULL,
    sku_id           text NOT NULL,
    activity_version bigint NOT NULL,
    stored_at        timestamptz NOT NULL DEFAULT clock_timestamp(),
    decided          boolean NOT NULL, -- no reservation was waiting
    account          jsonb NOT NULL,
    -- No older chart sample of the version is left to delete. NULL: none ever will be.
    samples_from     timestamptz DEFAULT '-infinity',
    PRIMARY KEY (activity_id, sku_id, activity_version)
);
CREATE INDEX version_account_samples ON seckill.version_account (samples_from) WHERE samples_from IS NOT NULL;
GRANT SELECT, INSERT, UPDATE ON seckill.version_account TO seckill_daemon, seckill_operator;

CREATE TABLE seckill.released_reservation (
    activity_id      text NOT NULL,
    sku_id           text NOT NULL,
    activity_version bigint NOT NULL,
    reservation_id   text COLLATE "C" NOT NULL,
    bucket_id        bigint NOT NULL,
    user_id          text, -- NULL if Redis had lost it
    outcome          text NOT NULL CHECK (outcome IN ('refused', 'released')),
    reason           text NOT NULL,
    reserved_at      timestamptz,
    decided_at       timestamptz,
    has_order        boolean NOT NULL, -- the user has an active order of the SKU all the same
    PRIMARY KEY (activity_id, sku_id, activity_version, reservation_id)
);
CREATE INDEX released_reservation_user ON seckill.released_reservation (user_id);
GRANT SELECT, INSERT, DELETE ON seckill.released_reservation TO seckill_daemon, seckill_operator;

-- A claim is there at once, but names no user. The stored row follows when the sale has ended.
CREATE VIEW seckill.released_buyer AS
    SELECT activity_id, sku_id, activity_version, reservation_id, user_id, outcome, reason, reserved_at, decided_at, has_order
    FROM seckill.released_reservation
    UNION ALL
    SELECT activity_id, sku_id, activity_version, reservation_id, user_id,
           CASE outcome WHEN 'REJECTED' THEN 'refused' ELSE 'released' END, coalesce(reason, ''), NULL, claimed_at, NULL
    FROM seckill.reservation_claim AS c
    WHERE (outcome = 'REJECTED' OR outcome = 'FENCED') AND activity_version IS NOT NULL
      AND NOT EXISTS (SELECT FROM seckill.released_reservation AS r
                      WHERE (r.activity_id, r.sku_id, r.activity_version, r.reservation_id) = (c.activity_id, c.sku_id, c.activity_version, c.reservation_id));
COMMENT ON VIEW seckill.released_buyer IS 'The buyers who were told "queued" and got no order. user_id is filled in once the sale has ended.';
GRANT SELECT ON seckill.released_buyer TO seckill_operator;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.version_sample');
DROP VIEW seckill.released_buyer;
DROP TABLE seckill.released_reservation, seckill.version_account;
ALTER TABLE seckill.version_sample DROP COLUMN routine;
