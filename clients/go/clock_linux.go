package lockkeeper

import (
	"syscall"
	"time"
	"unsafe"
)

// now reads CLOCK_BOOTTIME, because Go's monotonic clock stops while the machine is suspended, but the TTL keeps
// running.
func now() time.Duration {
	const clockBoottime = 7
	var t syscall.Timespec
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0); errno != 0 {
		panic("lockkeeper: can't read CLOCK_BOOTTIME: " + errno.Error())
	}
	return time.Duration(t.Nano())
}
