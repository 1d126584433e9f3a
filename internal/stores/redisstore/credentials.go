package redisstore

import (
	"context"
	"crypto/tls"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
)

// setCredentials makes each new connection read the files of passwords and certificates, which may be rotated.
func setCredentials(o *redis.UniversalOptions, c config.Redis) (err error) {
	o.CredentialsProvider = func() (string, string) { return c.Username, c.PasswordFile.Current(c.Password) }
	if c.Sentinel.PasswordFile == "" {
		o.SentinelUsername, o.SentinelPassword = c.Sentinel.Username, c.Sentinel.Password
	} else if c.Sentinel.Master != "" {
		o.OnConnect = func(ctx context.Context, conn *redis.Conn) error { return logInIfSentinel(ctx, conn, c.Sentinel) }
	}
	if o.TLSConfig, err = c.TLS.Client("redis.tls"); o.TLSConfig == nil {
		return err
	}
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		current, err := c.TLS.Client("redis.tls")
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: c.DialTimeout}, Config: current}).DialContext(ctx, network, addr)
	}
	return nil
}

// logInIfSentinel stands in for a CredentialsProvider, which go-redis has only for the master. A connection to the
// master is logged in by now, so one that is refused for want of a login leads to a sentinel.
func logInIfSentinel(ctx context.Context, conn *redis.Conn, s config.Sentinel) error {
	hello, err := conn.Do(ctx, "hello", 2).Slice()
	if !redis.HasErrorPrefix(err, "NOAUTH") && !slices.ContainsFunc(hello, func(field any) bool { return field == config.RedisSentinel }) {
		return nil
	}
	if password := s.PasswordFile.Current(s.Password); s.Username == "" {
		err = conn.Auth(ctx, password).Err()
	} else {
		err = conn.AuthACL(ctx, s.Username, password).Err()
	}
	return err
}
