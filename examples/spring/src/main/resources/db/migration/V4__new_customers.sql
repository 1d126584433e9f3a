-- An eligibility rule that the order itself uses up.
ALTER TABLE seckill_goods ADD COLUMN new_customers_only boolean NOT NULL DEFAULT false;
