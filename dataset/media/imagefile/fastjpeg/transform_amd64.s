#include "go_asm.h"
#include "textflag.h"

// The inverse DCT of Loeffler, Ligtenberg and Moschytz (1989), for eight rows or columns at once. Its scaling and
// rounding are those of Go's image/jpeg.

// BUTTERFLY sets a, b = a+b, a-b.
#define BUTTERFLY(a, b, t) \
	VPSUBD  b, a, t; \
	VPADDD  b, a, a; \
	VMOVDQA t, b

// ROTATE sets a, b = a·cos + b·sin, b·cos - a·sin, with the rotation at an offset of the constants.
#define ROTATE(a, b, offset, t, u) \
	VPADDD  a, b, t;              \
	VPMULLD offset(BX), t, t;     \
	VPMULLD (offset+64)(BX), a, u; \
	VPMULLD (offset+32)(BX), b, a; \
	VPADDD  t, a, a;              \
	VPSUBD  u, t, b

// COMBINE has the last steps of both passes. It rotates the odd terms x4 to x7, after a shift, and adds the even ones.
#define COMBINE(x0, x1, x2, x3, x4, x5, x6, x7, shift, t, u) \
	BUTTERFLY(x1, x2, t);                             \
	BUTTERFLY(x0, x3, t);                             \
	BUTTERFLY(x7, x5, t);                             \
	BUTTERFLY(x4, x6, t);                             \
	VPSRAD shift, x4, x4;                             \
	VPSRAD shift, x5, x5;                             \
	VPSRAD shift, x6, x6;                             \
	VPSRAD shift, x7, x7;                             \
	ROTATE(x4, x7, transformConstants_byThree, t, u); \
	ROTATE(x5, x6, transformConstants_byOne, t, u);   \
	BUTTERFLY(x0, x7, t);                             \
	BUTTERFLY(x1, x6, t);                             \
	BUTTERFLY(x2, x5, t);                             \
	BUTTERFLY(x3, x4, t)

// TAKE loads a column of the block, and clears it. Y15 is 0.
#define TAKE(column, to) \
	VMOVDQU (32*column)(SI), to; \
	VMOVDQU Y15, (32*column)(SI)

// STORE_ROWS scales four rows, clips them to signed bytes, adds 128, and stores them.
#define STORE_ROWS(a, b, c, d) \
	VPSRAD       $18, a, a;                               \
	VPSRAD       $18, b, b;                               \
	VPSRAD       $18, c, c;                               \
	VPSRAD       $18, d, d;                               \
	VPACKSSDW    b, a, Y0;                                \
	VPACKSSDW    d, c, Y1;                                \
	VPACKSSWB    Y1, Y0, Y0;                              \
	VPXOR        transformConstants_signBits(BX), Y0, Y0; \
	VEXTRACTI128 $1, Y0, X1;                              \
	VPUNPCKLDQ   X1, X0, X2;                              \
	VPUNPCKHDQ   X1, X0, X3;                              \
	VMOVQ        X2, (DI);                                \
	VMOVHPS      X2, (DI)(DX*1);                          \
	LEAQ         (DI)(DX*2), DI;                          \
	VMOVQ        X3, (DI);                                \
	VMOVHPS      X3, (DI)(DX*1);                          \
	LEAQ         (DI)(DX*2), DI

// func inverseDCT(b *block, pixels *byte, stride int, constants *transformConstants)
// The frequencies 0 to 7 enter a pass as the terms x0, x7, x2, x5, x1, x6, x3 and x4.
TEXT ·inverseDCT(SB), NOSPLIT, $0-32
	MOVQ b+0(FP), SI
	MOVQ pixels+8(FP), DI
	MOVQ stride+16(FP), DX
	MOVQ constants+24(FP), BX

	// Transform the rows. The terms are Y0 to Y7.
	VPXOR Y15, Y15, Y15
	TAKE(0, Y0)
	TAKE(1, Y7)
	TAKE(2, Y2)
	TAKE(3, Y5)
	TAKE(4, Y1)
	TAKE(5, Y6)
	TAKE(6, Y3)
	TAKE(7, Y4)

	VPSLLD  $17, Y0, Y0
	VPSLLD  $17, Y1, Y1
	BUTTERFLY(Y0, Y1, Y8)
	ROTATE(Y2, Y3, transformConstants_evenOfRows, Y8, Y9)
	VPSLLD  $7, Y4, Y4
	VPSLLD  $7, Y7, Y7
	BUTTERFLY(Y7, Y4, Y8)
	VPMULLD transformConstants_rootOfRows(BX), Y5, Y5
	VPMULLD transformConstants_rootOfRows(BX), Y6, Y6
	COMBINE(Y0, Y1, Y2, Y3, Y4, Y5, Y6, Y7, $2, Y8, Y9)

	// Transpose, so that the terms of the columns are Y8 to Y15.
	VPUNPCKLDQ  Y1, Y0, Y8
	VPUNPCKHDQ  Y1, Y0, Y9
	VPUNPCKLDQ  Y3, Y2, Y10
	VPUNPCKHDQ  Y3, Y2, Y11
	VPUNPCKLDQ  Y5, Y4, Y12
	VPUNPCKHDQ  Y5, Y4, Y13
	VPUNPCKLDQ  Y7, Y6, Y14
	VPUNPCKHDQ  Y7, Y6, Y15
	VPUNPCKLQDQ Y10, Y8, Y0
	VPUNPCKHQDQ Y10, Y8, Y1
	VPUNPCKLQDQ Y11, Y9, Y2
	VPUNPCKHQDQ Y11, Y9, Y3
	VPUNPCKLQDQ Y14, Y12, Y4
	VPUNPCKHQDQ Y14, Y12, Y5
	VPUNPCKLQDQ Y15, Y13, Y6
	VPUNPCKHQDQ Y15, Y13, Y7
	VPERM2I128  $0x20, Y4, Y0, Y8
	VPERM2I128  $0x20, Y5, Y1, Y15
	VPERM2I128  $0x20, Y6, Y2, Y10
	VPERM2I128  $0x20, Y7, Y3, Y13
	VPERM2I128  $0x31, Y4, Y0, Y9
	VPERM2I128  $0x31, Y5, Y1, Y14
	VPERM2I128  $0x31, Y6, Y2, Y11
	VPERM2I128  $0x31, Y7, Y3, Y12

	// Transform the columns.
	VPADDD  transformConstants_rounding(BX), Y8, Y8
	BUTTERFLY(Y8, Y9, Y0)
	VPSRAD  $2, Y8, Y8
	VPSRAD  $2, Y9, Y9
	VPSRAD  $13, Y10, Y10
	VPSRAD  $13, Y11, Y11
	ROTATE(Y10, Y11, transformConstants_evenOfColumns, Y0, Y1)
	BUTTERFLY(Y15, Y12, Y0)
	VPSRAD  $13, Y13, Y13
	VPSRAD  $13, Y14, Y14
	VPMULLD transformConstants_rootOfColumns(BX), Y13, Y13
	VPMULLD transformConstants_rootOfColumns(BX), Y14, Y14
	COMBINE(Y8, Y9, Y10, Y11, Y12, Y13, Y14, Y15, $14, Y0, Y1)

	STORE_ROWS(Y8, Y9, Y10, Y11)
	STORE_ROWS(Y12, Y13, Y14, Y15)
	VZEROUPPER
	RET
