// Package naming recognizes the parts of host names and client IDs that say nothing about an application. Clients use it for
// the key of their last run, and the command for the names of applications, so that both agree.
//
// The Java reporter has a port of it in SharedKey.java.
package naming

import (
	"strings"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

var (
	// cronJobPod matches the CronJob's name, the minutes since 1970, and a random suffix. Kubernetes cuts a long name before
	// that suffix.
	cronJobPod = lazyregexp.New(`^(?:(.*)-[1-3]\d{7}-|([^.]{49,52})-[1-3]\d{4,7})[a-z0-9]{5}(?:\.|$)`)
	// deploymentPod matches the hash of a ReplicaSet, which has no vowel and no digit below 4, and a random suffix.
	// In a name that Kubernetes has cut, they run together.
	deploymentPod = lazyregexp.New(`-[4-9b-df-hj-np-tv-xz]{8,10}-[a-z0-9]{5}(?:\.|$)|^[^.]{47,53}-[4-9bcdf]{4,10}[a-z0-9]{5}$`)
	// Kubernetes generates pod name suffixes without vowels. When it truncates a long name, the ReplicaSet's
	// suffix and the pod's suffix run together.
	generatedPod = lazyregexp.New(`^(.+?)(?:-[0-9a-f]{8,10}-[a-z0-9]{5}|(?:-[0-9b-df-hj-np-tv-xz]{4,10})?-[0-9b-df-hj-np-tv-xz]{5,15})$`)
	// ordinalHost matches a host with a replica suffix, such as "mail-0" or "mail-a".
	ordinalHost = lazyregexp.New(`^(.+?)(?:(?:-\d+)+|-[a-z])$`)
	machineName = lazyregexp.New(`^[0-9a-f]{12}$|\d.*\d|..[^v]\d$`)
	genericName = lazyregexp.New(`^(?:kafka|kgo|app|pod|client|producer|consumer|admin|worker|[-_.;,|&?+~=])*$`)
)

// CronJob returns the name of the Kubernetes CronJob whose pod a host is, or "".
func CronJob(host string) string {
	if !strings.Contains(host, "-1") && !strings.Contains(host, "-2") && !strings.Contains(host, "-3") { // the pattern is slow
		return ""
	}
	if m := cronJobPod.FindStringSubmatch(host); m != nil {
		return m[1] + m[2]
	}
	return ""
}

// IsDeploymentPod reports whether a host is a pod of a Kubernetes Deployment, such as shop-5d8f7c9b6d-x2x4k.
func IsDeploymentPod(host string) bool { return deploymentPod.MatchString(host) }

// Workload returns the part of a lowercase host name without a domain that replicas share, or "" if there is none.
func Workload(host string) string {
	patterns := []*lazyregexp.Regexp{generatedPod, ordinalHost}
	if suffix := host[strings.LastIndexByte(host, '-')+1:]; len(suffix) < 5 { // generatedPod is slow, and cannot match
		patterns = patterns[1:]
	}
	for _, pattern := range patterns {
		if m := pattern.FindStringSubmatch(host); len(m) > 1 && m[1] != "ip" { // ip-10-0-0-1 is an address
			return m[1]
		}
	}
	return ""
}

// IsMachine reports whether such a host name is a container ID or has a number, like "web01", but unlike "s3" or "orders-v2".
func IsMachine(host string) bool { return machineName.MatchString(host) }

// IsGeneric reports whether a part of a client ID identifies no application, like "kafka-producer" or "".
func IsGeneric(name string) bool { return genericName.MatchString(name) }
