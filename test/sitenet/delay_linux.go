package sitenet

import (
	"bytes"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	delayDevice = "delay"
	// maxDelayedPackets is the capacity of the link. As on a real one, further packets are dropped.
	maxDelayedPackets = 10000
)

// delayForwarding delays every packet that the router forwards. Not every kernel has netem, so the
// packets take a detour through a TUN device, which this process reads and writes.
func (n *Network) delayForwarding(delay time.Duration) {
	n.t.Helper()
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	n.must(err)
	request, err := unix.NewIfreq(delayDevice)
	n.must(err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	n.must(unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	device := os.NewFile(uintptr(fd), delayDevice)

	var running sync.WaitGroup
	packets := make(chan delayedPacket, maxDelayedPackets)
	running.Go(func() { n.readPackets(device, delay, packets) })
	running.Go(func() { writePackets(device, packets) })
	n.t.Cleanup(func() {
		device.Close()
		running.Wait()
	})

	n.ip("link set %s txqueuelen %d up", delayDevice, maxDelayedPackets)
	n.ip("route add default dev %s table 100", delayDevice)
	for _, s := range n.sites {
		n.ip("rule add priority 20 iif %s table 100", s.Name) // after the rules of Cut
	}
}

// SetLoss makes the router drop a random share of the packets between sites, in each direction. It
// needs a round-trip time above zero.
func (n *Network) SetLoss(percent int32) { n.lossPercent.Store(percent) }

// LostPackets returns the number of packets that were dropped because of SetLoss.
func (n *Network) LostPackets() int64 { return n.lostPackets.Load() }

type delayedPacket struct {
	data []byte
	due  time.Time
}

// readPackets queues the device's packets until it is closed, and then closes the queue.
func (n *Network) readPackets(device *os.File, delay time.Duration, packets chan<- delayedPacket) {
	defer close(packets)
	buffer := make([]byte, 1<<16)
	for {
		size, err := device.Read(buffer)
		if err != nil {
			return
		}
		if rand.Int32N(100) < n.lossPercent.Load() {
			n.lostPackets.Add(1)
			continue
		}
		packets <- delayedPacket{bytes.Clone(buffer[:size]), time.Now().Add(delay)}
	}
}

// writePackets returns each packet to the router when it is due.
func writePackets(device *os.File, packets <-chan delayedPacket) {
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = device.Write(p.data) // after an error, the packet is lost
	}
}
