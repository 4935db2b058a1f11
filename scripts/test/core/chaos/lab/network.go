package lab

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// The addresses of the switched network: 10.77.0.N for node N, and 10.77.0.254 for the
// harness. They exist only inside the sandbox.
const (
	prefix      = "10.77.0."
	harness     = 254
	firstPort   = 9776
	deviceName  = "chaos0"
	largestRead = 65536
)

// Service is one of the ports of a node.
type Service int

// The services of a node.
const (
	API Service = iota
	Raft
	Gossip
)

// Network connects the nodes and injects network faults. Each node has its own network
// namespace with one TUN device. This process reads packets from one device and writes
// them to another, perhaps with a delay, or drops them.
type Network struct {
	rules *rules
	ports map[int]*port
	wg    sync.WaitGroup
}

// port connects one node, or the harness, to the network.
type port struct {
	device    *os.File
	namespace *os.File // nil for the harness, which uses this process's namespace
}

func newNetwork(nodes int) (n *Network, err error) {
	n = &Network{rules: newRules(), ports: map[int]*port{}}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.Close())
		}
	}()
	device, err := openDevice(harness)
	if err != nil {
		return n, err
	}
	n.ports[harness] = &port{device: device}
	for node := 1; node <= nodes; node++ {
		if n.ports[node], err = newPort(node); err != nil {
			return n, err
		}
	}
	for node, p := range n.ports {
		n.wg.Go(func() { n.forward(node, p) })
	}
	return n, nil
}

// newPort creates a network namespace with a device. It gives up the thread that entered
// the namespace.
func newPort(node int) (p *port, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
		p, err = newPortHere(node)
	}()
	<-done
	if err != nil {
		return nil, fmt.Errorf("port of node %d: %w", node, err)
	}
	return p, nil
}

func newPortHere(node int) (*port, error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return nil, fmt.Errorf("network namespace: %w", err)
	}
	device, err := openDevice(node)
	if err != nil {
		return nil, err
	}
	namespace, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return nil, errors.Join(err, device.Close())
	}
	return &port{device: device, namespace: namespace}, nil
}

// openDevice creates a TUN device with an address in the calling thread's namespace, and
// enables the loopback device.
func openDevice(host int) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	if err := configureDevice(fd, host); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), deviceName), nil
}

func configureDevice(fd, host int) error {
	device, err := unix.NewIfreq(deviceName)
	if err != nil {
		return err
	}
	device.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, device); err != nil {
		return fmt.Errorf("make %s: %w", deviceName, err)
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	err = errors.Join(
		setAddress(socket, unix.SIOCSIFADDR, net.ParseIP(address(host)).To4()),
		setAddress(socket, unix.SIOCSIFNETMASK, []byte{255, 255, 255, 0}),
		setUp(socket, deviceName), setUp(socket, "lo"),
	)
	return errors.Join(err, unix.Close(socket))
}

func setAddress(socket int, request uint, ip []byte) error {
	device, err := unix.NewIfreq(deviceName)
	if err != nil {
		return err
	}
	if err := device.SetInet4Addr(ip); err != nil {
		return err
	}
	if err := unix.IoctlIfreq(socket, request, device); err != nil {
		return fmt.Errorf("address of %s: %w", deviceName, err)
	}
	return nil
}

func setUp(socket int, name string) error {
	device, err := unix.NewIfreq(name)
	if err != nil {
		return err
	}
	device.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, device); err != nil {
		return fmt.Errorf("set %s up: %w", name, err)
	}
	return nil
}

// forward forwards a node's packets until its device is closed.
func (n *Network) forward(from int, p *port) {
	packet := make([]byte, largestRead)
	for {
		size, err := p.device.Read(packet)
		if err != nil {
			return
		}
		const ipv4, least = 4, 20
		if size < least || packet[0]>>4 != ipv4 {
			continue
		}
		to := int(packet[19]) // last byte of the destination address
		target, ok := n.ports[to]
		if !ok {
			continue
		}
		switch lost, late := n.rules.between(from, to).fate(); {
		case lost:
		case late > 0:
			held := append([]byte{}, packet[:size]...)
			time.AfterFunc(late, func() { _, _ = target.device.Write(held) })
		default:
			_, _ = target.device.Write(packet[:size]) // a full device drops packets, like a real network
		}
	}
}

func address(host int) string { return fmt.Sprintf("%s%d", prefix, host) }

// Address returns the host:port at which the nodes and this process reach a service.
func (n *Network) Address(node int, service Service) string {
	return net.JoinHostPort(address(node), strconv.Itoa(firstPort+int(service)))
}

// Start starts a process in the namespace of a node. It forks the process from a thread in
// that namespace, and gives up the thread.
func (n *Network) Start(node int, cmd *exec.Cmd) (err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked
		if err = unix.Setns(int(n.ports[node].namespace.Fd()), unix.CLONE_NEWNET); err == nil {
			err = cmd.Start()
		}
	}()
	<-done
	if err != nil {
		return fmt.Errorf("start on node %d: %w", node, err)
	}
	return nil
}

// Break applies a rule until the caller calls mend.
func (n *Network) Break(rule Rule) (mend func()) { return n.rules.add(rule) }

// Close shuts the network down.
func (n *Network) Close() error {
	var errs []error
	for _, p := range n.ports {
		if p == nil {
			continue
		}
		errs = append(errs, p.device.Close())
		if p.namespace != nil {
			errs = append(errs, p.namespace.Close())
		}
	}
	n.wg.Wait()
	return errors.Join(errs...)
}
