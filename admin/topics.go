package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// ErrNoOverrides is returned by Setup and Restore if the cluster lacks transactions, or does not
// give the overrides topic compaction and LogAppendTime. Setup.ReportsOnly works on such a cluster.
var ErrNoOverrides = errors.New("kcfg: this cluster cannot store overrides")

// checkTransactions fails if the cluster does not offer the requests that write overrides.
func (a *Client) checkTransactions(ctx context.Context) error {
	if control.Lacks(ctx, a.cl, kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.EndTxn) {
		return fmt.Errorf("%w: %w", ErrNoOverrides, control.ErrNoTransactions)
	}
	return nil
}

// ensureOverrides creates or updates the overrides topic, and then calls write to store its header.
func (a *Client) ensureOverrides(ctx context.Context, replicas int16, write func() error) (TopicResult, error) {
	if err := a.checkTransactions(ctx); err != nil {
		return TopicResult{}, err
	}
	r, err := a.ensure(ctx, overridesTopic(a.o.names.Overrides), replicas)
	if err == nil {
		for range 5 { // busy brokers learn about a new topic late
			err = write()
			if !errors.Is(err, kerr.UnknownTopicOrPartition) {
				break
			}
		}
	}
	if errors.Is(err, control.ErrNoTransactions) {
		err = fmt.Errorf("%w: %w", ErrNoOverrides, err)
	}
	if r.Created && errors.Is(err, ErrNoOverrides) { // clients would keep polling the unusable topic
		if _, failed := kadm.NewClient(a.cl).DeleteTopic(ctx, r.Name); failed != nil {
			return r, fmt.Errorf("%w; the unused topic %s could not be deleted, so delete it manually", err, r.Name)
		}
		return TopicResult{}, err
	}
	return r, err
}

// ensure makes a topic, and sets what has another value as far as the cluster allows.
func (a *Client) ensure(ctx context.Context, t topicPlan, replicas int16) (r TopicResult, err error) {
	r.Name = t.name
	adm := kadm.NewClient(a.cl)
	// Not ListTopics: on a client with kgo.AllowAutoTopicCreation it would make the topic.
	has, err := a.settingsOf(ctx, t.name)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		if err = a.create(ctx, &t, replicas); err == nil {
			r.Created = true
			err = retry(ctx, func() error { has, err = a.settingsOf(ctx, t.name); return err })
		}
	case err == nil:
		var topics kadm.TopicDetails
		topics, err = adm.ListTopics(ctx, t.name)
		t.fit(topics[t.name].Partitions.NumReplicas())
	}
	if err == nil {
		err = a.adjust(ctx, t, has, &r)
	}
	if err != nil {
		return r, fmt.Errorf("topic %s: %w", t.name, err)
	}
	return r, nil
}

// checkExists returns kerr.UnknownTopicOrPartition for a missing topic, and never auto-creates it.
func (a *Client) checkExists(ctx context.Context, topic string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return err
	}
	if len(resp.Topics) == 0 {
		return kerr.UnknownTopicOrPartition
	}
	return refused(kerr.ErrorForCode(resp.Topics[0].ErrorCode), "", "Describe", "topic "+strconv.QuoteToASCII(topic))
}

// settingsOf returns a nil map if the topic exists and the cluster does not support DescribeConfigs.
func (a *Client) settingsOf(ctx context.Context, topic string) (map[string]string, error) {
	described, err := a.DescribeConfigs(ctx, Resource{kmsg.ConfigResourceTypeTopic, topic})
	if control.Unsupported(ctx, a.cl, kmsg.DescribeConfigs, err) {
		return nil, a.checkExists(ctx, topic)
	}
	if err != nil {
		return nil, err
	}
	has := make(map[string]string)
	for _, c := range described[0].Configs {
		if c.Value != nil {
			has[c.Key] = *c.Value
		}
	}
	return has, nil
}

// create makes a topic with the settings that the cluster takes.
func (a *Client) create(ctx context.Context, t *topicPlan, replicas int16) error {
	adm := kadm.NewClient(a.cl)
	if replicas == 0 {
		brokers, err := adm.ListBrokers(ctx)
		if err != nil {
			return err
		}
		replicas = int16(min(3, len(brokers)))
	}
	t.fit(int(replicas))
	configs := make(map[string]*string)
	for _, w := range t.settings {
		configs[w.key] = &w.value
	}
	resp, err := adm.CreateTopic(ctx, t.partitions, replicas, configs, t.name)
	if cfgerrors.Final(err) { // brokers do not say in one way which setting they refuse
		maps.DeleteFunc(configs, func(key string, value *string) bool {
			tried, err := adm.ValidateCreateTopics(ctx, t.partitions, replicas, map[string]*string{key: value}, t.name)
			return err != nil || tried.Error() != nil
		})
		resp, err = adm.CreateTopic(ctx, t.partitions, replicas, configs, t.name)
	}
	if control.Unsupported(ctx, a.cl, kmsg.CreateTopics, err) {
		return fmt.Errorf("the cluster does not support CreateTopics; create the topic with the service's own tools (partitions: %d) and try again: %w", t.partitions, err)
	}
	return refused(err, resp.ErrMessage, "Create", "topic "+strconv.QuoteToASCII(t.name))
}

// adjust sets what has another value, one by one, and notes what came of it.
func (a *Client) adjust(ctx context.Context, t topicPlan, has map[string]string, r *TopicResult) error {
	for _, w := range t.settings {
		if has[w.key] == w.value {
			continue
		}
		why := "the cluster cannot confirm it without DescribeConfigs"
		var err error
		if has != nil {
			why, err = a.set(ctx, t.name, w)
		}
		switch {
		case err != nil:
			return err
		case why == "":
			r.Settings = append(r.Settings, TopicSetting{w.key, w.value, has[w.key]})
		case w.cost == needed:
			return fmt.Errorf("%w: the overrides topic needs %s=%s, and %s", ErrNoOverrides, w.key, w.value, why)
		default:
			r.LeftOut = append(r.LeftOut, LeftOutSetting{w.key, w.value, why, w.cost})
		}
	}
	return nil
}

// set sets a setting of a topic, and returns why it does not hold.
func (a *Client) set(ctx context.Context, topic string, w wish) (why string, err error) {
	_, err = a.AlterConfigs(ctx, false, ConfigAlteration{Resource{kmsg.ConfigResourceTypeTopic, topic}, []kadm.AlterConfig{{Name: w.key, Value: &w.value}}})
	if _, denied := errors.AsType[*cfgerrors.AuthorizationError](err); denied {
		if w.cost == needed {
			return "", err
		}
		return "this user is not authorized to set it", nil
	}
	if control.Unsupported(ctx, a.cl, kmsg.IncrementalAlterConfigs, err) {
		return "the cluster does not support IncrementalAlterConfigs", nil
	}
	if cfgerrors.Final(err) {
		return "the cluster refuses it", nil
	}
	for tries := 10; err == nil && tries > 0; tries-- { // brokers learn of it a little later
		var has map[string]string
		if has, err = a.settingsOf(ctx, topic); has[w.key] == w.value {
			return "", nil
		}
		sleep(ctx, 150*time.Millisecond)
	}
	return "the cluster ignores it", err
}

// refused returns the typed error of one that kadm made of a code.
func refused(err error, message, operation, resource string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return cfgerrors.WithOperation(cfgerrors.FromCode(code.Code, message), operation, resource)
	}
	return err
}
