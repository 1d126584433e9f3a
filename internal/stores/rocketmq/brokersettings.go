package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// errReplica means that the route lists a replica as the master (supportActingMaster).
var errReplica = errors.New("its master is away, and the replica that stands in for it may lack messages")

// maxDelayLevels limits the levels that a broker may report, since each one costs requests.
const maxDelayLevels = 4096

type brokerSettings map[string]string

// masterSettings reads a broker's configuration. It returns errReplica if the broker is not a master.
func masterSettings(ctx context.Context, peer *remoting.Peer) (brokerSettings, error) {
	var settings brokerSettings
	settings, err := peer.BrokerConfig(ctx)
	switch {
	case err != nil:
		return nil, err
	case settings["brokerRole"] == "SLAVE":
		return nil, fmt.Errorf("%s: %w", peer.Addr(), errReplica)
	case settings.delayLevels() > maxDelayLevels:
		return nil, fmt.Errorf("%s: %w: %d delay levels", peer.Addr(), remoting.ErrProtocol, settings.delayLevels())
	}
	return settings, nil
}

func (s brokerSettings) delayLevels() int32 {
	return int32(len(strings.Fields(s["messageDelayLevel"]))) //nolint:gosec // bounded by the size of a frame
}

func (s brokerSettings) retriesInTimerWheel() bool {
	return s["timerInterceptDelayLevel"] == "true" && s["timerWheelEnable"] == "true"
}

func (s brokerSettings) syncFlush() bool { return s["flushDiskType"] == "SYNC_FLUSH" }

// offersPOP is true from 5.0 on.
func (s brokerSettings) offersPOP() bool { return s["defaultMessageRequestMode"] != "" }

// retention is the age at which the broker deletes a log file, unless it is the newest.
func (s brokerSettings) retention() (time.Duration, error) {
	hours, err := strconv.ParseInt(s["fileReservedTime"], 10, 32)
	if err != nil {
		return 0, fmt.Errorf("fileReservedTime is %.40q", s["fileReservedTime"])
	}
	return time.Duration(hours) * time.Hour, nil
}
