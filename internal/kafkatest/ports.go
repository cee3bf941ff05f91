package kafkatest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

const host = "127.0.0.1"

type ports struct{ plain, sasl, ssl, controller int }

// freePorts returns n distinct free ports. They are below the ephemeral range, because an outgoing connection
// could otherwise take a killed node's port before the node restarts.
func freePorts(n int) ([]int, error) {
	const lowest, highest = 10_000, 32_000
	var free []int
	for range 100 * n {
		port := lowest + rand.IntN(highest-lowest)
		l, err := net.Listen("tcp", addr(port))
		if err != nil {
			continue
		}
		defer l.Close() //nolint:gocritic // hold each port until all are found, so that they differ
		free = append(free, port)
		if len(free) == n {
			return free, nil
		}
	}
	return nil, fmt.Errorf("kafkatest: there are no %d free ports", n)
}

func addr(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
