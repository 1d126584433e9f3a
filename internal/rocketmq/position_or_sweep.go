package rocketmq

import (
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// parseQueries rejects invalid queries. A position is used only if a single copy can exist.
func (p *pass) parseQueries() {
	for i, q := range p.queries {
		m := &p.messages[i]
		if err := reservation.ValidateMessageID(q.MessageID); err != nil || q.ReservedAtMS <= 0 {
			m.problem = &problem{UnknownInvalidQuery, fmt.Sprintf("message %.140q, reserved at %d", q.MessageID, q.ReservedAtMS)}
			continue
		}
		if position, err := ParsePosition(q.Position); err == nil && q.Sends <= 1 {
			m.position = &position
		}
	}
}
