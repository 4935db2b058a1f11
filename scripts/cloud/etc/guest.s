# A boot sector that does to the second disk what write_disk.py does. On the serial port it prints
# "f" for each block that it finds, "w" for each that it has written, and "!" after an error.
# The BIOS does not offer to flush, so QEMU acknowledges only durable writes.
	.code16
	.intel_syntax noprefix
	.set WANTED, 0x8000
	.set FOUND, 0x8200

	xor ax, ax
	mov ds, ax
	mov es, ax
	mov ss, ax
	mov sp, 0x7c00
	cld
	sti
find:	mov ax, 0x4200		# read
	call transfer
	mov si, WANTED
	mov di, FOUND
	mov cx, 512
	repe cmpsb
	jne write
	mov al, 'f'
	call count
	jmp find
write:	mov word ptr [buffer], WANTED
	mov ax, 0x4300		# write
	call transfer
	mov al, 'w'
	call count
	mov cx, TICKS
1:	hlt
	loop 1b
	jmp write

count:	mov dx, 0x3f8
	out dx, al
	inc word ptr [sector]
	ret

# Builds the block for the present sector, and calls the function AH of the BIOS for that sector.
transfer:
	push ax
	mov di, WANTED
	mov cx, 512
	mov al, '.'
	rep stosb
	mov si, offset volume
	mov di, WANTED
	mov cx, last - volume
	rep movsb
	mov ax, [sector]
	mov bx, 10
1:	xor dx, dx
	div bx
	push dx
	inc cx
	test ax, ax
	jnz 1b
2:	pop ax
	add al, '0'
	stosb
	loop 2b
	pop ax
	mov si, offset packet
	mov dl, 0x81
	int 0x13
	jc failed
	ret
failed:	mov al, '!'
	call count
	cli
	hlt

packet:	.word 16, 1
buffer:	.word FOUND, 0
sector:	.quad 0
volume:	.incbin "volume"
	.ascii " "
last:	.org 510
	.word 0xaa55
