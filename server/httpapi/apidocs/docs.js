// The page is a reference: it sends no API requests, and so needs no buttons that ask for a token.
const withoutAuthorization = { components: { authorizeBtn: () => null, authorizeOperationBtn: () => null } };

SwaggerUIBundle({
  url: "openapi.json",
  dom_id: "#docs",
  deepLinking: true,
  showExtensions: true, // shows x-hone-roles
  supportedSubmitMethods: [],
  plugins: [withoutAuthorization],
  validatorUrl: null, // the default is a service on another host
});
