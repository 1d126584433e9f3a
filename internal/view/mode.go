package view

import (
	"time"

	"github.com/seckill/reconciler/internal/stores/mode"
)

// Mode is the mode in JSON.
type Mode struct {
	Mode       string      `json:"mode"`       // in force: observe or act
	Configured string      `json:"configured"` // what the settings allow at most
	Switch     *ModeSwitch `json:"switch"`     // null: never switched
	Why        string      `json:"why"`        // why it is observe, or empty
}

// ModeSwitch is what a person chose for every instance.
type ModeSwitch struct {
	Mode   string    `json:"mode"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}

// OfMode is the mode in force, and what it follows from.
func OfMode(s mode.State) Mode {
	v := Mode{Mode: s.Mode(), Configured: s.Configured, Why: s.Why()}
	if s.Unread != nil {
		v.Why += ": " + s.Unread.Error()
	}
	if s.Switch.Mode != "" {
		v.Switch = &ModeSwitch{s.Switch.Mode, s.Switch.By, s.Switch.Reason, s.Switch.At}
	}
	return v
}
