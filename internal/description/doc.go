// Package description declares a type at the path by which a released API names it. See [hone/media/description].
package description
