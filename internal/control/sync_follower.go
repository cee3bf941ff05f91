package control

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

var (
	errNoFollower      = errors.New("the overrides topic has no follower that is in sync")
	errFollowerBlocked = errors.New("the follower shows an open transaction")
	errUserChanged     = errors.New("the client has a new user")
)

// followersOf returns the addresses of a partition's followers that are in sync. addrs has the brokers' addresses by ID.
func followersOf(p *kmsg.MetadataResponseTopicPartition, addrs map[int32]string) (followers []string) {
	for _, id := range p.ISR {
		if id != p.Leader && addrs[id] != "" {
			followers = append(followers, addrs[id])
		}
	}
	return followers
}

// ReadFollower is like PollOverrides, but reads a follower that is in sync. Kafka allows that from 2.4 on, and Redpanda
// refuses it.
//
// A follower can lack the latest change, so only a client that has never polled may use the result. ReadFollower keeps
// no cursor, and may run beside PollOverrides of another Session.
func (s *Session) ReadFollower(ctx context.Context) (overrides []dynconfig.Override, err error) {
	if s.polledUser = s.User(); s.polledUser == "" {
		return nil, cfgerrors.ErrNoUser
	}
	if s.route.overrides == nil {
		return nil, errNoFollower
	}
	addrs := slices.Clone(s.route.overrides.followers)
	for _, isUp := range []string{s.route.addr, s.firstAddr} {
		if i := slices.Index(addrs, isUp); i > 0 {
			addrs[0], addrs[i] = addrs[i], addrs[0]
		}
	}
	err = errNoFollower
	for got := range askBrokers(ctx, addrs, 1, cfgerrors.Final, s.readFollowerAt) {
		if err = got.err; err == nil {
			return got.value, nil
		}
	}
	return nil, err
}

func (s *Session) readFollowerAt(ctx context.Context, addr string) (_ []dynconfig.Override, err error) {
	defer s.cfg.OnPanic.Recover("a poll", &err)
	t := s.route.overrides
	conn, err := s.replica(t, addr)
	if err != nil {
		return nil, err
	}
	l := &overridesLog{cluster: s.Cluster(), topicID: t.id, user: s.polledUser}
	switch err := l.read(ctx, conn, t, s.targets(l.user)); {
	case err != nil:
		return nil, err
	case l.cursor.isBlocked: // a follower learns of a commit up to 500 ms late, and never from a dead leader
		return nil, errFollowerBlocked
	case s.userOn(conn) != l.user:
		return nil, errUserChanged
	}
	return l.activeOverrides(t, s.Now())
}
