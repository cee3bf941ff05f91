package control

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Lacks reports whether cl cannot send one of the requests, because the cluster does not offer it
// or kgo.MaxVersions excludes it. It returns false if the cluster does not answer.
func Lacks(ctx context.Context, cl *kgo.Client, keys ...kmsg.Key) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = Software(cl)
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || resp.ErrorCode != 0 {
		return false
	}
	offered := kversion.FromApiVersionsResponse(resp)
	allowed := kgox.Option[*kversion.Versions](cl, kgo.MaxVersions)
	return slices.ContainsFunc(keys, func(key kmsg.Key) bool {
		return !offered.HasKey(key.Int16()) || allowed != nil && !allowed.HasKey(key.Int16())
	})
}

// Unsupported reports whether err means that the cluster does not implement a request. Services
// either answer with an error code or do not offer the request, for which kgo exports no error.
func Unsupported(ctx context.Context, cl *kgo.Client, key kmsg.Key, err error) bool {
	if code, answered := errors.AsType[*kerr.Error](err); answered {
		return code == kerr.UnsupportedVersion || code == kerr.UnsupportedForMessageFormat
	}
	return err != nil && Lacks(ctx, cl, key)
}
