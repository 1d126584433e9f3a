-- A buyer whose order PostgreSQL has lost hears QUEUED until an operator decides. Accepting the loss changes neither
-- the claims nor Redis, so gateways ask for that decision.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';

-- Those of the reservations whose order is lost, and whose unit an operator has decided to keep reserved.
-- +goose StatementBegin
CREATE FUNCTION seckill.accepted_losses(reservation_ids text[]) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN QUERY SELECT subject FROM accepted_difference WHERE subject = ANY (reservation_ids) AND check_id = 'order_created_without_order';
END $$;
-- +goose StatementEnd
GRANT EXECUTE ON FUNCTION seckill.accepted_losses(text[]) TO PUBLIC;

-- +goose Down
DROP FUNCTION seckill.accepted_losses(text[]);
