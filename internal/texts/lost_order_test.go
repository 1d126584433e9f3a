package texts_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/texts"
)

// A failover also loses the order's deduction, and regular orders do not ask Redis.
func TestALostOrdersGoodsAreNotCalledSafe(t *testing.T) {
	wait := texts.Kind("order_created_without_order", texts.About{}).Wait.EN

	if !strings.Contains(wait, "other orders can take the goods") {
		t.Errorf("the advice hides the risk of waiting: %q", wait)
	}
}
