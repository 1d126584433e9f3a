package rocketmq

import (
	"cmp"
	"crypto/tls"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// setup is the settings, with their defaults.
type setup struct{ config.RocketMQ }

// newSetup takes the default for each limit that is zero.
func newSetup(c config.RocketMQ) (setup, error) {
	defaults := config.Default().RocketMQ
	c.DialTimeout = cmp.Or(c.DialTimeout, defaults.DialTimeout)
	c.RequestTimeout = cmp.Or(c.RequestTimeout, defaults.RequestTimeout)
	c.SendTimeout = cmp.Or(c.SendTimeout, defaults.SendTimeout)
	c.SendRate = cmp.Or(c.SendRate, defaults.SendRate)
	c.SendConcurrency = cmp.Or(c.SendConcurrency, defaults.SendConcurrency)
	c.SweepMargin = cmp.Or(c.SweepMargin, defaults.SweepMargin)
	c.MaxSweepMessages = cmp.Or(c.MaxSweepMessages, defaults.MaxSweepMessages)
	_, err := setup{c}.currentTLS()
	return setup{c}, err
}

func (c setup) currentTLS() (*tls.Config, error) { return c.TLS.Client("rocketmq.tls") }
func (c setup) currentSecretKey() string         { return c.SecretKeyFile.Current(c.SecretKey) }

func (c setup) peerOptions() remoting.Options {
	return remoting.Options{
		DialTimeout: c.DialTimeout, CallTimeout: c.RequestTimeout,
		TLS: c.currentTLS, AccessKey: c.AccessKey, SecretKey: c.currentSecretKey,
	}
}

func (c setup) retryTopic() string { return "%RETRY%" + c.ConsumerGroup }
func (c setup) deadTopic() string  { return "%DLQ%" + c.ConsumerGroup }

// sweptTopics are those in which a copy of an order message can lie.
func (c setup) sweptTopics() []string {
	return []string{c.Topic, c.retryTopic(), c.deadTopic(), scheduleTopic}
}

// popRetryTopics are the two names that brokers give the retry topic of POP consumers.
func (c setup) popRetryTopics() []string {
	return []string{c.retryTopic() + "_" + c.Topic, c.retryTopic() + "+" + c.Topic}
}

// scheduleTopic holds the messages of all groups that wait for a later delivery.
const scheduleTopic = "SCHEDULE_TOPIC_XXXX"
